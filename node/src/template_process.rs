//! Renders the cluster's own prompt templates in a child process, which is this program with `--render-template`.
//!
//! The template engine limits steps, but one step can ask for any amount of memory, time or stack, and a failed allocation
//! aborts a process. So the node never even parses such a template itself (ADR 0058).

use aiex_llm::{Error, ErrorKind, RenderJob};
use rustix::process::{Resource, Rlimit, Signal, setrlimit};
use std::io::{self, BufReader, Write as _};
use std::os::unix::process::ExitStatusExt as _;
use std::path::PathBuf;
use std::process::{Command, ExitCode, Output, Stdio};
use std::sync::{Mutex, PoisonError};

/// What the child may allocate in all, whether it frees it again or not.
const ALLOCATED_MIB_MAX: usize = 128;
const PROCESSOR_SECONDS_MAX: u64 = 3;
const EXIT_OUT_OF_MEMORY: i32 = 75;

/// The rendered texts, or the message of the template's error.
type JobResult = Result<Vec<String>, String>;

/// Starts one child at a time, so that many turns cannot multiply its memory.
#[derive(Default)]
pub(crate) struct TemplateProcess(Mutex<()>);

impl TemplateProcess {
    /// Runs a job in a new child, and waits for its end. Blocks.
    pub(crate) fn render(&self, job: &RenderJob) -> Result<Vec<String>, Error> {
        let failed = |reason: &str| {
            let message = format!("template {:?} cannot be rendered: {reason}", job.name);
            Error::new(ErrorKind::Template, message)
        };
        let output = {
            let _turn = self.0.lock().unwrap_or_else(PoisonError::into_inner);
            run_child(job)
        };
        let output = output.map_err(|error| {
            failed(&format!(
                "the node could not start a process for it: {error}"
            ))
            .with_hint(
                "try again; if it still fails, check the node's limits on processes and open files",
            )
        })?;

        if let Ok(result) = serde_json::from_slice::<JobResult>(&output.stdout) {
            return result.map_err(|message| Error::new(ErrorKind::Template, message));
        }
        let reason = if output.status.code() == Some(EXIT_OUT_OF_MEMORY) {
            format!("it needs more than {ALLOCATED_MIB_MAX} MiB of memory")
        } else if output.status.signal() == Some(Signal::XCPU.as_raw()) {
            format!("it needs more than {PROCESSOR_SECONDS_MAX} s of processor time")
        } else {
            format!("the process that rendered it ended with {}", output.status)
        };
        Err(failed(&reason).with_hint(format!(
            "simplify the template, or restore the default: aiex set template {} --built-in",
            job.name
        )))
    }
}

/// The whole life of the child: reads a job from standard input, and writes its result to standard output.
pub(crate) fn serve_one_job() -> ExitCode {
    let served = || -> io::Result<()> {
        let limit = |current: u64, maximum: u64| Rlimit {
            current: Some(current),
            maximum: Some(maximum),
        };
        setrlimit(Resource::Core, limit(0, 0))?;
        // The first limit sends a signal that names the cause; the second kills.
        setrlimit(
            Resource::Cpu,
            limit(PROCESSOR_SECONDS_MAX, PROCESSOR_SECONDS_MAX + 1),
        )?;
        aiex_profile::exit_after_allocating(ALLOCATED_MIB_MAX << 20, EXIT_OUT_OF_MEMORY);

        let job: RenderJob = serde_json::from_reader(BufReader::new(io::stdin()))?;
        let result: JobResult = job.run_unbounded().map_err(|error| error.message);
        io::stdout().write_all(&serde_json::to_vec(&result)?)?;
        io::stdout().flush()
    };
    match served() {
        Ok(()) => ExitCode::SUCCESS,
        Err(_) => ExitCode::FAILURE,
    }
}

fn run_child(job: &RenderJob) -> io::Result<Output> {
    let input = serde_json::to_vec(job)?;
    let mut child = Command::new(this_program()?)
        .arg("--render-template")
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .stderr(Stdio::null())
        .spawn()?;

    // The child reads all of its input before it writes. If it has ended instead, its status says why.
    if let Some(mut stdin) = child.stdin.take() {
        let _told_by_the_status = stdin.write_all(&input);
    }
    child.wait_with_output()
}

fn this_program() -> io::Result<PathBuf> {
    if cfg!(target_os = "linux") {
        // This is still the running program after an upgrade has replaced its file.
        return Ok(PathBuf::from("/proc/self/exe"));
    }
    std::env::current_exe()
}
