//! Replies to each input line with the next value of a counter. Each line is handled by its own thread.
//!
//! With the argument `two-sections`, a thread reads the counter in one critical section and updates it in another. This
//! creates a race in which two threads can reply with the same number.

use std::sync::Mutex;

static COUNTER: Mutex<u32> = Mutex::new(0);

fn reply(is_racy: bool) {
    let mut counter = COUNTER.lock().unwrap();
    let number = *counter + 1;
    if is_racy {
        drop(counter);
        counter = COUNTER.lock().unwrap();
    }
    *counter = number;
    drop(counter);
    println!("{number}");
}

fn main() {
    let is_racy = std::env::args().any(|argument| argument == "two-sections");
    println!("ready");
    for _ in std::io::stdin().lines() {
        std::thread::spawn(move || reply(is_racy));
    }
}
