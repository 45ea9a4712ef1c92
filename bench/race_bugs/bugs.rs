// Races and deadlocks in Rust. "bugs NAME" runs one, and "bugs NAME fixed" its corrected form.
use std::sync::atomic::{AtomicUsize, Ordering::SeqCst};
use std::sync::{mpsc, Mutex};
use std::thread;

fn both(one: impl FnOnce() + Send, other: impl FnOnce() + Send) {
    thread::scope(|scope| {
        scope.spawn(one);
        scope.spawn(other);
    });
}

fn load_then_store(fixed: bool) {
    let next = AtomicUsize::new(0);
    let take = || {
        if fixed {
            next.fetch_add(1, SeqCst);
        } else {
            next.store(next.load(SeqCst) + 1, SeqCst);
        }
    };
    both(take, take);
    assert_eq!(next.load(SeqCst), 2);
}

fn guard_dropped(fixed: bool) {
    let balance = Mutex::new(10);
    let withdraw = || {
        if *balance.lock().unwrap() >= 10 {
            let mut guard = balance.lock().unwrap();
            if !fixed || *guard >= 10 {
                *guard -= 10;
            }
        }
    };
    both(withdraw, withdraw);
    assert_eq!(*balance.lock().unwrap(), 0);
}

fn lock_order(fixed: bool) {
    let accounts = [Mutex::new(0), Mutex::new(0)];
    let transfer = |from: usize| {
        let mut source = accounts[from].lock().unwrap();
        *accounts[1 - from].lock().unwrap() += 1;
        *source -= 1;
    };
    both(|| transfer(0), || transfer(if fixed { 0 } else { 1 }));
}

fn done_too_early(fixed: bool) {
    let (sender, receiver) = mpsc::channel();
    let done = &AtomicUsize::new(0);
    let produce = move || {
        done.store(if fixed { 0 } else { 1 }, SeqCst);
        let _ = sender.send(7);
        done.store(1, SeqCst);
    };
    both(produce, move || assert!(done.load(SeqCst) == 0 || receiver.try_recv().is_ok()));
}

fn main() {
    let fixed = std::env::args().len() > 2;
    match std::env::args().nth(1).as_deref() {
        Some("load_then_store") => load_then_store(fixed),
        Some("guard_dropped") => guard_dropped(fixed),
        Some("lock_order") => lock_order(fixed),
        Some("done_too_early") => done_too_early(fixed),
        _ => std::process::exit(2),
    }
}
