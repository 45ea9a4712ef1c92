"""The right lines of each bug, which are model-labelled. A regular expression selects lines of the bug's file.

The first has the lines between the two steps that must not be parted. The second has the lines with which another
thread gets between them: its access, or the lock that it takes for that. Without a second, the first serves for both.
"""

LOCKED = r"mutex_(un)?lock\(lock\)"
ADDITION = (r"\*to = \*to",)
RANGE = (r"second = 20", r"low <= second")

RIGHT_LINES: dict[str, dict[str, tuple[str, ...]]] = {
    "bugs.c": {
        "check_then_act": (LOCKED + r"|value = \*from|== 0\) add",),
        "two_stores": RANGE,
        "one_of_100": RANGE,
        "two_stages": (LOCKED + r"|add\(&right, &second", LOCKED),
        "two_locks": ADDITION,
        "one_of_20": ADDITION,
        "lock_order": (r"add\(inner|mutex_lock\(lock\)", r"mutex_lock\(outer"),
        "shared_memory": (r"\*sold \+ 1",),
        "lost_wake_up": (LOCKED + r"|mutex_lock\(&left", "cond_signal"),
        "read_lock_twice": (r"fixed\) pthread_rwlock_rdlock", "wrlock"),
        "after_computing": ("incl",),
    },
    "bugs.cpp": {
        "work_stealing": (r"--bottom|seen < bottom|top.compare_exchange",),
        "lock_free_stack": (r"swing\(|head.compare_exchange",),
        "reference_count": (r"references.load", "--references"),
        "shared_vector": ("push_back",),
    },
    "bugs.rs": {
        "guard_dropped": (r"if \*balance.lock|guard = balance.lock",),
        "lock_order": (r"accounts\[(1 - )?from", r"accounts\[from"),
        "load_then_store": ("next.store",),
        "done_too_early": ("sender.send", "try_recv"),
    },
    "bugs_test.go": {
        "lock_across_send": (r"lock.(Unl|L)ock|subscribed = true", r"lock.Lock"),
        "close_against_send": ("queue <- 1", r"close\(queue"),
        "read_lock_twice": (r"lock.R(L|Unl)ock|!fixed\(\) |func fixed", r"lock.Lock"),
        "lost_wake_up": ("<-wake", "wake <- true"),
        "double_close": (r"close\(stopped|if fixed\(\) {|func fixed", "<-stopped"),
        "circle_of_three": (r"forks\[first\].Unlock|forks\[second\].Lock", r"forks\[first\].Lock"),
    },
    "bugs.py": {
        "lazy_start": ("pools.append", "if not pools"),
        "changed_while_read": ("sessions.discard",),
        "lock_order": (r"with locks\[abs", r"with locks\[source"),
    },
    "Bugs.java": {
        "lost_update": (r"count\+\+",),
        "check_then_act": ("containsKey",),
        "lock_order": (r"LOCKS\[1 - number", r"LOCKS\[number"),
    },
    "bugs.js": {
        "missing_await": ("fs.mkdir", "fs.writeFile"),
        "load_then_store": ("Atomics.store",),
    },
}
