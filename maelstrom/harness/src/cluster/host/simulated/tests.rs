use super::*;

/// When all tasks are idle, tokio first calls the `on_thread_park` hook, and then advances its paused clock to the next
/// timer. The simulated host uses the hook to stop the clock from advancing. This test fails if a new version of tokio
/// swaps the two steps.
#[test]
fn clock_does_not_jump_ahead_to_a_pending_timer() {
    let factory = NodeFactory::new(|_: &Context| IdleNode);
    let mut host = SimulatedHost::new(factory, &["n0".to_owned()], Seed(1)).unwrap();
    let is_woken = Rc::new(Cell::new(false));
    let flag = is_woken.clone();
    host.spawn(async move {
        tokio::time::sleep(Duration::from_secs(5)).await;
        flag.set(true);
    });
    for until_ms in [0, 4999] {
        let until = Duration::from_millis(until_ms);
        assert!(matches!(host.wait(Some(until)), Ok(Event::TimeReached)));
        assert_eq!((host.now(), host.tokio_now()), (until, until));
        assert!(!is_woken.get());
    }
    let until = Duration::from_millis(5001);
    assert!(matches!(host.wait(Some(until)), Ok(Event::TimeReached)));
    assert!(is_woken.get());
}

struct IdleNode;

impl glomers::Node for IdleNode {
    type Request = serde_json::Value;
    type Reply = ();

    async fn handle(&self, _: serde_json::Value, _: &Context) -> glomers::Result<()> {
        Ok(())
    }
}
