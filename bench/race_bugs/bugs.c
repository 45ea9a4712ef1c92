// Races and deadlocks in C. "bugs NAME" runs one, and "bugs NAME fixed" its corrected form.
#define _GNU_SOURCE
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/wait.h>
#include <unistd.h>

typedef void* Job(void*);
static int is_fixed, is_warming;
static pthread_mutex_t fix = PTHREAD_MUTEX_INITIALIZER;
static pthread_mutex_t left = PTHREAD_MUTEX_INITIALIZER, right = PTHREAD_MUTEX_INITIALIZER;
static volatile int first, second;

static void begin_fix(void) { if (is_fixed) pthread_mutex_lock(&fix); }
static void end_fix(void) { if (is_fixed) pthread_mutex_unlock(&fix); }
static void require(int holds) { if (!holds && !is_warming) { puts("the bug has struck"); exit(1); } }

// Starts `count` threads with the first job, and then one with the last.
static void run(int count, Job* many, Job* last) {
  if (is_warming) {
    last(NULL);
    many(NULL);
    return;
  }
  pthread_t threads[101];
  for (int i = 0; i <= count; ++i) pthread_create(&threads[i], NULL, i < count ? many : last, NULL);
  for (int i = 0; i <= count; ++i) pthread_join(threads[i], NULL);
}

static int load(pthread_mutex_t* lock, volatile int* from) {
  pthread_mutex_lock(lock);
  const int value = *from;
  pthread_mutex_unlock(lock);
  return value;
}

static void add(pthread_mutex_t* lock, volatile int* to) {
  pthread_mutex_lock(lock);
  *to = *to + 1;
  pthread_mutex_unlock(lock);
}

static void* book_seat(void* unused) {
  begin_fix();
  if (load(&left, &first) == 0) add(&left, &first);
  end_fix();
  return unused;
}
static void check_then_act(void) { run(1, book_seat, book_seat); require(first == 1); }

static void* set_range(void* unused) {
  begin_fix();
  first = 10;
  second = 20;
  end_fix();
  return unused;
}
static void* check_range(void* unused) {
  begin_fix();
  const int low = first;
  require(low <= second);
  end_fix();
  return unused;
}
static void two_stores(void) { run(1, set_range, check_range); }
static void one_of_100(void) { run(99, set_range, check_range); }

static void* add_left(void* unused) { add(&left, &first); return unused; }
static void* add_right(void* unused) { add(is_fixed ? &left : &right, &first); return unused; }
static void two_locks(void) { run(1, add_left, add_right); require(first == 2); }
static void one_of_20(void) { run(19, add_left, add_right); require(first == 20); }

static void* order_and_bill(void* unused) {
  begin_fix();
  add(&left, &first);
  add(&right, &second);
  end_fix();
  return unused;
}
static void* audit(void* unused) {
  begin_fix();
  require(load(&left, &first) == 0 || load(&right, &second) > 0);
  end_fix();
  return unused;
}
static void two_stages(void) { run(8, order_and_bill, audit); }

static void lock_both(pthread_mutex_t* outer, pthread_mutex_t* inner) {
  pthread_mutex_lock(outer);
  add(inner, &first);
  pthread_mutex_unlock(outer);
}
static void* forwards(void* unused) { lock_both(&left, &right); return unused; }
static void* backwards(void* unused) { lock_both(&right, &left); return unused; }
static void lock_order(void) { run(1, forwards, is_fixed ? forwards : backwards); }

static pthread_rwlock_t table = PTHREAD_RWLOCK_WRITER_NONRECURSIVE_INITIALIZER_NP;
static void* read_twice(void* unused) {
  pthread_rwlock_rdlock(&table);
  if (!is_fixed) pthread_rwlock_rdlock(&table);
  if (!is_fixed) pthread_rwlock_unlock(&table);
  pthread_rwlock_unlock(&table);
  return unused;
}
static void* write_table(void* unused) {
  pthread_rwlock_wrlock(&table);
  pthread_rwlock_unlock(&table);
  return unused;
}
static void read_lock_twice(void) { run(1, read_twice, write_table); }

static pthread_cond_t changed = PTHREAD_COND_INITIALIZER;
static void* await_news(void* unused) {
  if (load(&left, &first) > 0) return unused;
  pthread_mutex_lock(&left);
  if (!is_fixed || first == 0) pthread_cond_wait(&changed, &left);
  pthread_mutex_unlock(&left);
  return unused;
}
static void* tell_news(void* unused) { add(&left, &first); pthread_cond_signal(&changed); return unused; }
static void lost_wake_up(void) { run(1, await_news, tell_news); }

static void* hash_and_count(void* unused) {
  for (volatile unsigned i = is_warming ? 0 : 200000; i > 0; --i) continue;
  begin_fix();
  __asm__ volatile("incl %0" : "+m"(first));
  end_fix();
  return unused;
}
static void after_computing(void) { run(1, hash_and_count, hash_and_count); require(first == 2); }

__attribute__((noinline)) static void sell(atomic_int* sold) {
  if (is_fixed) ++*sold; else *sold = *sold + 1;
}
static void shared_memory(void) {
  static atomic_int unshared;
  if (is_warming) return sell(&unshared);
  atomic_int* const sold = mmap(NULL, 4096, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
  const pid_t child = fork();
  sell(sold);
  if (child == 0) _exit(0);
  wait(NULL);
  require(*sold == 2);
}

// With WARM_UP=N, a thread first makes N harmless calls of the same code.
static void (*bug)(void);
static void* warm_up(void* calls) {
  is_warming = 1;
  for (int left = atoi(calls); left > 0; --left) bug();
  is_warming = first = second = 0;
  return NULL;
}

int main(int argc, char** argv) {
#define BUG(name) if (argc > 1 && strcmp(argv[1], #name) == 0) bug = name;
  is_fixed = argc > 2;
  BUG(check_then_act) BUG(two_stores) BUG(one_of_100) BUG(two_locks) BUG(one_of_20) BUG(two_stages) BUG(lock_order)
  BUG(read_lock_twice) BUG(lost_wake_up) BUG(after_computing) BUG(shared_memory)
  if (!bug) return 2;
  pthread_t warming;
  if (getenv("WARM_UP") && pthread_create(&warming, NULL, warm_up, getenv("WARM_UP")) == 0) pthread_join(warming, NULL);
  bug();
}
