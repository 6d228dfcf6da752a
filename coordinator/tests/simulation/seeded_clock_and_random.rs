//! The clock and the chance of the process, in the place of those of the C library, so that the seed decides them.
//!
//! Everything asks the C library in the end: the runtimes for their timers, hash maps and generators for their seeds. Until
//! [`begin`] it gets the answers of the machine. Afterwards time passes when a runtime has nothing to do, and a little with
//! every look at the clock, so that whoever waits for it to move on does not wait for ever.

#![allow(
    unsafe_code,
    reason = "two functions of the C library are replaced, and they take pointers"
)]

use std::{
    cell::Cell,
    fs::{self, File},
    io::Read,
    sync::atomic::{AtomicBool, AtomicU64, AtomicUsize, Ordering::SeqCst},
    time::Duration,
};

use rustix::time::{ClockId, clock_gettime as machine_clock};
use tokio::runtime::Handle;

/// A moment: all machines live through one before the next begins.
pub(crate) const MOMENT: Duration = Duration::from_millis(2);
/// Monotonic time at the beginning. Less than the machine's, so that a real wait for a time of this clock is over at once.
const BEGINNING_NS: u64 = 1_000 * MILLISECOND;
const MILLISECOND: u64 = 1_000_000;
/// What a look at the clock takes.
const LOOK_NS: u64 = 50;
/// Looks that take no time while other threads may be at work: how often a runtime looks until they are done is chance. Whoever
/// looks more often waits for the clock to move on.
const FREE_LOOKS: u64 = 10_000;
/// Idle machines wake this long after a full millisecond, when what is due in it is due on all their clocks.
const WAKE_NS: u64 = 10_000;
/// The time of day at the beginning, in seconds since 1970.
const DAY_SECONDS: u64 = 1_800_000_000;
const REALTIME: i32 = 0;
/// `GRND_INSECURE`: a thread asks once, for the seeds of its hash maps. Whether one is new or was used before is not ours to say, so
/// that for others it is always 0.
const FOR_HASHES: u32 = 4;
const GOLDEN: u64 = 0x9e37_79b9_7f4a_7c15;

/// The simulated clock; 0 before it begins.
static NOW_NS: AtomicU64 = AtomicU64::new(0);
static CHANCE: AtomicU64 = AtomicU64::new(0);
/// What other threads draw from, anew for each moment: they run beside the simulation, and must not take turns with it.
static CHANCE_ASIDE: AtomicU64 = AtomicU64::new(0);
/// Threads of the process when none does work for a runtime.
static THREADS: AtomicUsize = AtomicUsize::new(0);
/// Looks since time passed the last time.
static LOOKS: AtomicU64 = AtomicU64::new(0);
/// Whether a runtime may have such threads now.
static BLOCKING: AtomicBool = AtomicBool::new(false);

thread_local! {
    /// Whether this thread is the simulation: only its looks take time.
    static SIMULATES: Cell<bool> = const { Cell::new(false) };
}

/// Takes clock and chance over from the machine, for the simulation in this thread.
pub(crate) fn begin(seed: u64) {
    SIMULATES.set(true);
    THREADS.store(threads(), SeqCst);
    CHANCE.store(seed.wrapping_mul(GOLDEN), SeqCst);
    NOW_NS.store(BEGINNING_NS, SeqCst);
}

fn threads() -> usize {
    fs::read_dir("/proc/self/task").map_or(0, Iterator::count)
}

/// Returns the time since the beginning, in milliseconds.
pub(crate) fn now_ms() -> u64 {
    NOW_NS.load(SeqCst).saturating_sub(BEGINNING_NS) / MILLISECOND
}

/// Goes on to the next moment.
pub(crate) fn pass() {
    let now = NOW_NS.load(SeqCst) / MILLISECOND * MILLISECOND;
    NOW_NS.store(now + MOMENT.as_nanos() as u64, SeqCst);
}

/// Lets a machine live through the moment that has just passed, by a clock of its own; `life` is told how long it is.
pub(crate) fn live(clock: &mut u64, life: impl FnOnce(Duration)) {
    let end = NOW_NS.load(SeqCst);
    // One that stood still finds its clock ahead; one that had much to do is ahead itself.
    let begun = (end - MOMENT.as_nanos() as u64).max(*clock);
    CHANCE_ASIDE.store(next_chance(&CHANCE), SeqCst);
    NOW_NS.store(begun, SeqCst);
    life(Duration::from_nanos(end.saturating_sub(begun)));
    *clock = NOW_NS.swap(end, SeqCst);
}

/// Says whether the runtime that lives now may have work on other threads.
pub(crate) fn expect_blocking(expected: bool) {
    BLOCKING.store(expected, SeqCst);
}

/// Called when a runtime has nothing to do of its own: waits for its other threads, and lets time pass unless they have left
/// something to do. Whether they were done before or after this is chance, and must make no difference.
pub(crate) fn idle() {
    if BLOCKING.load(SeqCst) {
        while threads() > THREADS.load(SeqCst) {
            std::thread::yield_now();
        }
        if Handle::current().metrics().global_queue_depth() > 0 {
            return;
        }
    }
    LOOKS.store(0, SeqCst);
    let now = NOW_NS.load(SeqCst);
    let next = (now - WAKE_NS) / MILLISECOND + 1;
    NOW_NS.store(next * MILLISECOND + WAKE_NS, SeqCst);
}

fn next_chance(chance: &AtomicU64) -> u64 {
    let mut word = chance.fetch_add(GOLDEN, SeqCst);
    word = (word ^ (word >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
    word = (word ^ (word >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
    word ^ (word >> 31)
}

/// A `struct timespec`.
#[repr(C)]
struct Time {
    seconds: i64,
    nanoseconds: i64,
}

fn time_of(clock: i32) -> Option<Time> {
    let now = NOW_NS.load(SeqCst);
    if now == 0 {
        let time = machine_clock(ClockId::try_from(clock).ok()?);
        return Some(Time {
            seconds: time.tv_sec,
            nanoseconds: time.tv_nsec,
        });
    }
    let is_free = || BLOCKING.load(SeqCst) && LOOKS.fetch_add(1, SeqCst) < FREE_LOOKS;
    if SIMULATES.get() && !is_free() {
        NOW_NS.store(now + LOOK_NS, SeqCst);
    }
    let day = if clock == REALTIME { DAY_SECONDS } else { 0 };
    Some(Time {
        seconds: (day + now / (1_000 * MILLISECOND)) as i64,
        nanoseconds: (now % (1_000 * MILLISECOND)) as i64,
    })
}

/// Replaces the function of this name in the C library.
#[unsafe(no_mangle)]
unsafe extern "C" fn clock_gettime(clock: i32, out: *mut Time) -> i32 {
    let Some(time) = time_of(clock) else {
        return -1;
    };
    // SAFETY: the caller gives room for a time, as the C library asks.
    unsafe { out.write(time) };
    0
}

/// Replaces the function of this name in the C library.
#[unsafe(no_mangle)]
unsafe extern "C" fn getrandom(buffer: *mut u8, length: usize, flags: u32) -> isize {
    let mut bytes = vec![0; length];
    if NOW_NS.load(SeqCst) == 0 {
        let read = File::open("/dev/urandom").and_then(|mut file| file.read_exact(&mut bytes));
        if read.is_err() {
            return -1;
        }
    } else if SIMULATES.get() || flags & FOR_HASHES == 0 {
        let chance = if SIMULATES.get() {
            &CHANCE
        } else {
            &CHANCE_ASIDE
        };
        for piece in bytes.chunks_mut(8) {
            piece.copy_from_slice(&next_chance(chance).to_le_bytes()[..piece.len()]);
        }
    }
    // SAFETY: the caller gives room for `length` bytes, as the C library asks; nobody else knows of `bytes`.
    unsafe { std::ptr::copy_nonoverlapping(bytes.as_ptr(), buffer, length) };
    length as isize
}
