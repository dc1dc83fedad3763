//! Runs random schedules on clusters that are too large to search.

use rand::seq::SliceRandom;

use super::*;

/// Returns a few episodes, and at last the end of any partition. An episode has a write and a fault of each kind, in any order.
fn random_schedule(node_count: usize, rng: &mut ChaCha8Rng) -> Schedule {
    // Faults matter most at the hubs and the likeliest partners, which are the first nodes of a star or of a group.
    let group_size = node_count.isqrt();
    let node = |rng: &mut ChaCha8Rng| match rng.random_range(0..4) {
        0 => 0,
        1 => 1,
        2 => rng.random_range(0..group_size) * group_size,
        _ => rng.random_range(0..node_count),
    };
    let mut schedule = Schedule::new();
    for _ in 0..rng.random_range(1..4) {
        let cut_off_share = rng.random_range(0.0..0.5);
        let mut events = [
            Event::Write(rng.random_range(0..node_count)),
            Event::Lose(node(rng), node(rng)),
            Event::Partition(
                (0..node_count)
                    .filter(|_| rng.random_bool(cut_off_share))
                    .collect(),
            ),
            Event::Restart(node(rng)),
            Event::Die(node(rng)),
        ];
        events.shuffle(rng);
        for event in events {
            let longest_gap = if rng.random_bool(0.2) {
                secs(10)
            } else {
                ms(400)
            };
            schedule.push((longest_gap.mul_f64(rng.random()), event));
        }
    }
    schedule.push((ms(rng.random_range(0..400)), Event::Heal));
    schedule
}

/// Asserts that every schedule converges, and that some would not without repairs.
fn assert_convergence(node_count: usize, windows: Windows, seed_count: u64) {
    let converges = |seed, has_repairs| {
        let mut cluster = Cluster::new(node_count, windows, seed);
        cluster.has_repairs = has_repairs;
        cluster.jitter = ms(seed % 3 * 100);
        cluster.run_for(secs(2));
        let schedule = random_schedule(node_count, &mut cluster.rng);
        cluster.converges_after(&schedule)
    };
    for_seeds(seed_count, |Seed(seed)| {
        assert!(converges(seed, true), "{node_count} nodes");
    });
    assert!(
        (0..seed_count).any(|seed| !converges(seed, false)),
        "the schedules are too easy for {node_count} nodes"
    );
}

#[test]
fn star_converges_after_random_faults() {
    assert_convergence(5, Windows::balanced(), 500);
    assert_convergence(8, Windows::frugal(), 200);
    assert_convergence(25, Windows::balanced(), 100);
}

#[test]
fn direct_mode_converges_after_random_faults() {
    assert_convergence(5, Windows::swift(), 500);
}

#[test]
fn groups_converge_after_random_faults() {
    assert_convergence(81, Windows::balanced(), 30);
}
