//! jemalloc, the memory allocator of the Linux binaries that we publish. Unlike glibc's, it
//! returns freed memory to the system even when small allocations are scattered through it.

#[global_allocator]
static ALLOCATOR: tikv_jemallocator::Jemalloc = tikv_jemallocator::Jemalloc;

#[cfg(test)]
mod tests {
    use std::hint::black_box;
    use std::time::{Duration, Instant};

    /// Resident memory of this process in KiB.
    fn resident() -> u64 {
        let status = std::fs::read_to_string("/proc/self/status").unwrap();
        let line = status.lines().find_map(|line| line.strip_prefix("VmRSS:")).unwrap();
        line.trim().trim_end_matches(" kB").parse().unwrap()
    }

    /// The sizes are those of unread answers with 2,000 headers.
    #[test]
    fn freed_memory_is_returned_to_the_system() {
        const FRAME: usize = 334_000;
        const FRAMES: usize = 500;
        let before = resident();
        let mut kept = Vec::new();
        for _ in 0..2 {
            let mut frames = Vec::new();
            for _ in 0..FRAMES {
                frames.push(black_box(vec![1_u8; FRAME]));
                // Small allocations between the frames keep glibc from returning them.
                kept.push(black_box(vec![1_u8; 64]));
            }
        }
        let most = before + (FRAME * FRAMES / 10 / 1024) as u64;
        let began = Instant::now();
        while resident() > most {
            assert!(
                began.elapsed() < Duration::from_secs(60),
                "{} KiB instead of {before}",
                resident()
            );
            std::thread::sleep(Duration::from_millis(100));
        }
        assert_eq!(kept.len(), 2 * FRAMES);
    }
}
