//! The node: reads its configuration, builds its parts, runs until told to stop.

mod allocator;
mod app;
mod args;
mod cluster_secret_watch;
mod config;
mod config_check;
mod data_dir;
mod first_token;
mod llm_gateway;
mod open_files;
mod peer_settings;
mod readiness;
mod restore;
mod secrets;
mod security;
mod shutdown;
mod startup_hints;
mod tasks;
mod template_process;
mod terminal;
mod token_calibration;
mod workers;

use args::Args;
use clap::error::ErrorKind;
use clap::{CommandFactory as _, Parser as _};
use config::Config;
use std::process::ExitCode;
use std::time::Duration;
use terminal::{report, say};
use tokio::signal::unix::{SignalKind, signal};

/// Exit code for a configuration that cannot be used (`EX_CONFIG`).
const EXIT_CONFIG: u8 = 78;

fn main() -> ExitCode {
    let args = Args::parse();
    if args.render_template {
        return template_process::serve_one_job();
    }
    if args.print_openapi {
        say(&format!("{:#}", aiex_api::openapi()));
        return ExitCode::SUCCESS;
    }
    let config = match Config::load(&args) {
        Ok(config) => config,
        Err(error) => return refuse(&error),
    };
    if args.restore.is_some() && args.restore_key.is_none() && config.cluster.master_key.is_none() {
        let missing =
            "--restore needs the key of the backup: --restore-key <FILE>, or cluster.master_key";
        Args::command()
            .error(ErrorKind::MissingRequiredArgument, missing)
            .exit();
    }
    if args.dump_config {
        return dump(&config);
    }
    let _ = rustls::crypto::ring::default_provider().install_default();
    if args.check_config {
        return check(&config, &args);
    }
    if let Err(error) = config_check::before_start(&config) {
        return refuse(&error);
    }
    match run(config, &args) {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            report(&format!("{error:#}"), startup_hints::of(&error));
            if startup_hints::needs_operator(&error) {
                ExitCode::from(EXIT_CONFIG)
            } else {
                ExitCode::FAILURE
            }
        }
    }
}

/// How long threads that still write may hold back the end of the process. A node that gives up has others, which would wait
/// for ever.
const LAST_WRITES: Duration = Duration::from_secs(2);

fn run(config: Config, args: &Args) -> anyhow::Result<()> {
    let runtime = tokio::runtime::Builder::new_multi_thread()
        .enable_all()
        .thread_name("aiex-node")
        .thread_keep_alive(allocator::IDLE_THREAD_KEPT)
        .on_thread_park(allocator::give_back)
        .build()?;
    // Heartbeats, votes and gossip never wait behind the work of clients (ADR 0044).
    let raft = tokio::runtime::Builder::new_multi_thread()
        .worker_threads(runtime.metrics().num_workers())
        .enable_all()
        .thread_name("aiex-raft")
        .thread_keep_alive(allocator::IDLE_THREAD_KEPT)
        .on_thread_park(allocator::give_back)
        .build()?;
    tasks::wake_idle_threads(raft.handle(), runtime.handle().clone());
    tasks::wake_idle_threads(runtime.handle(), raft.handle().clone());
    let ended = runtime.block_on(async {
        let mut signals = shutdown::StopSignals::listen()?;
        let hangups = signal(SignalKind::hangup())?;
        // Boxed, so that it can be left as it is: parts half built may wait for a disk or the network when they are dropped.
        let mut building = Box::pin(app::App::build(config, args, raft.handle()));
        let app = tokio::select! {
            built = &mut building => built?,
            () = signals.asked() => {
                tracing::info!("the node was stopped during startup");
                std::mem::forget(building);
                anyhow::ensure!(!args.restore_only, "stopped before the backup was restored");
                return Ok(());
            }
        };
        tasks::reload_log_filter(
            &app.services,
            hangups,
            args.clone(),
            app.telemetry.log_filter(),
        );
        match args.restore_only {
            true => shutdown::run(app, signals).await,
            false => app.run(signals).await,
        }
    });
    let end = std::time::Instant::now() + LAST_WRITES;
    for it in [raft, runtime] {
        it.shutdown_timeout(end.saturating_duration_since(std::time::Instant::now()));
    }
    ended
}

fn refuse(error: &config::ConfigError) -> ExitCode {
    report(&error.to_string(), &error.hint);
    ExitCode::from(EXIT_CONFIG)
}

fn check(config: &Config, args: &Args) -> ExitCode {
    let unchecked = match config_check::without_secrets(config) {
        Ok(unchecked) => unchecked,
        Err(error) => return refuse(&error),
    };
    for ignored in config.left_out(args) {
        report(&format!("warning: {ignored}"), "");
    }
    if let Some(unchecked) = unchecked {
        report(&format!("warning: {unchecked}"), "");
    }
    say("configuration is valid");
    ExitCode::SUCCESS
}

fn dump(config: &Config) -> ExitCode {
    match config.to_redacted_toml() {
        Ok(text) => {
            say(text.trim_end());
            ExitCode::SUCCESS
        }
        Err(error) => {
            report(&error.to_string(), "");
            ExitCode::FAILURE
        }
    }
}
