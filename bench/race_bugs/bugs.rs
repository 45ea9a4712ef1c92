// Races and deadlocks in Rust. "bugs NAME" runs one, and "bugs NAME fixed" its corrected form.
use std::sync::atomic::{AtomicUsize, Ordering::SeqCst};
use std::sync::{mpsc, Mutex};
use std::thread;

// With WARM_UP=N, a thread first makes N harmless calls of the same code.
static WARM_UPS: AtomicUsize = AtomicUsize::new(0);

// If it were inlined, the warm-up would run other copies of the code.
#[inline(never)]
fn call(job: impl FnOnce()) {
    job()
}

fn both(one: impl FnOnce() + Send, other: impl FnOnce() + Send) {
    if WARM_UPS.load(SeqCst) > 0 {
        call(one);
        return call(other);
    }
    thread::scope(|scope| {
        scope.spawn(|| call(one));
        scope.spawn(|| call(other));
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
    let bug = match std::env::args().nth(1).as_deref() {
        Some("load_then_store") => load_then_store,
        Some("guard_dropped") => guard_dropped,
        Some("lock_order") => lock_order,
        Some("done_too_early") => done_too_early,
        _ => std::process::exit(2),
    };
    if let Ok(calls) = std::env::var("WARM_UP") {
        WARM_UPS.store(calls.parse().unwrap(), SeqCst);
        thread::spawn(move || (0..WARM_UPS.load(SeqCst)).for_each(|_| bug(fixed))).join().unwrap();
        WARM_UPS.store(0, SeqCst);
    }
    bug(fixed);
}
