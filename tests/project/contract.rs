//! Tests the check of the clients' contract, which the tests of several packages rely on.

use test_support::contract;

#[test]
fn check_rejects_each_kind_of_breach() {
    let log = r#"[0,0,"c0","n0",null,{"type":"init","msg_id":1}]
[0,1,"lin-kv","n0",null,{"type":"read_ok"}]
[0,2,"c1","n0",null,{"type":"init","msg_id":1}]
[0,2]
[0,3,"n1","n0",null,{"type":"gossip"}]
[0,4,"c2","n0",null,{"type":"send","key":"1","msg":5,"msg_id":1}]
[0,5,"n0","c1",null,{"type":"init_ok"}]
[0,3]
[0,4]
[0,6,"c2","n0",null,{"type":"send","key":"1","msg":6,"msg_id":2}]
[0,7,"c3","n0",null,{"type":"poll","offsets":{"1":0},"msg_id":1}]
[0,8,"n0","c3",null,{"type":"poll_ok","msgs":{"1":[[7,5]]}}]
[0,8]
[0,9,"c3","n0",null,{"type":"commit_offsets","offsets":{"1":7},"msg_id":2}]
[0,10,"c3","n0",null,{"type":"poll","offsets":{"1":8},"msg_id":3}]"#;
    assert_eq!(contract::check("kafka", log), Ok(()));
    for (right, wrong, violation) in [
        ("[0,5,", "[0,4]\n[0,5,", "a request overtook"),
        ("[0,5,", "[0,3]\n[0,5,", "a peer overtook"),
        ("[0,3]", "[0,1]", "an earlier process"),
        (r#""key":"1""#, r#""key":1"#, "no such request"),
        (r#""msg":6"#, r#""msg":5"#, "written twice"),
        (r#""msg":6"#, r#""msg":0.5"#, "integer"),
        (r#"6,"c2","n0""#, r#"6,"c2","n1""#, "changed its node"),
        (r#""msg_id":3"#, r#""msg_id":2"#, "did not count"),
        (r#"{"1":7}"#, r#"{"1":8}"#, "had not just polled"),
        (r#"{"1":8}"#, r#"{"1":9}"#, "skipped ahead"),
    ] {
        let error = contract::check("kafka", &log.replace(right, wrong)).unwrap_err();
        assert!(error.contains(violation), "{wrong}: {error}");
    }
    let negative_add = r#"[0,0,"c0","n0",null,{"type":"add","delta":-1,"msg_id":1}]"#;
    assert!(contract::check("g-counter", negative_add).is_err());
    assert!(contract::check("pn-counter", negative_add).is_ok());
}
