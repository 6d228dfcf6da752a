//! Budgets, prices and teams on the command line.

use clap::{Args, Subcommand, ValueEnum, ValueHint};
use std::path::PathBuf;

/// Limit what a team, a user, a token or a model may use
///
/// A new budget counts from now on.
/// Run it again with another amount to change the budget; usage so far still counts. The limit applies across all nodes.
/// Daily and monthly budgets reset at midnight UTC; per-minute and hourly budgets refill continuously. Needs the role lead or
/// admin.
#[derive(Debug, Args)]
#[command(after_long_help = "\
Examples:
  aiex create budget money 500 --per month
  aiex create budget money 20 --per day --user ana
  aiex create budget money 5 --per day --user ana --model large
  aiex create budget requests 60 --per minute --model openai/gpt-5
  aiex create budget in-flight 4 --team core")]
pub(crate) struct CreateBudget {
    /// What to limit
    #[arg(value_name = "WHAT", value_parser = ["requests", "input-tokens", "output-tokens", "money", "in-flight"])]
    pub(crate) measure: String,
    /// The limit; money is in dollars
    #[arg(value_name = "AMOUNT")]
    pub(crate) amount: String,
    /// The budget's period; omit it for an in-flight (concurrency) limit
    #[arg(long, value_name = "TIME", value_parser = ["minute", "hour", "day", "month"], required_if_eq_any([
        ("measure", "requests"), ("measure", "input-tokens"), ("measure", "output-tokens"), ("measure", "money"),
    ]))]
    pub(crate) per: Option<String>,
    #[command(flatten)]
    pub(crate) subject: BudgetSubject,
    /// How much of a per-minute or hourly limit a node may use during a network partition: nothing (strict), its share
    /// (floor), or all (open). Unchanged if omitted, and floor for a new budget
    #[arg(long, value_name = "POLICY", value_parser = ["strict", "floor", "open"])]
    pub(crate) policy: Option<String>,
    /// How a money budget treats calls to models without a price: free and not counted, or refused. Unchanged if omitted
    #[arg(long, value_name = "WHAT", value_parser = ["free", "refuse"])]
    pub(crate) unpriced: Option<String>,
}

/// Whom a budget binds: one of them, a user on a model, or everybody.
#[derive(Debug, Args)]
pub(crate) struct BudgetSubject {
    /// Only calls of this team
    #[arg(long, value_name = "NAME", conflicts_with_all = ["user", "token", "model"])]
    pub(crate) team: Option<String>,
    /// Only calls of this user
    #[arg(long, value_name = "NAME")]
    pub(crate) user: Option<String>,
    /// Only gateway calls with this token, by its id
    #[arg(long, value_name = "ID", conflicts_with_all = ["user", "model"])]
    pub(crate) token: Option<String>,
    /// Only calls to this model, by requested name or as provider/model
    #[arg(long, value_name = "NAME")]
    pub(crate) model: Option<String>,
}

/// Set a model's price, so that costs can be tracked
///
/// In dollars per million tokens, from the next call on; earlier calls keep their price. A model without a price counts as
/// free. Needs the role lead or admin.
#[derive(Debug, Args)]
#[command(after_long_help = "\
Examples:
  aiex create price openai/gpt-5 --input 1.25 --cache-read 0.125 --output 10
  aiex create price openai/gpt-6.1-sol --input 2 --output 10 --above 272000=4,15 --tier priority=2")]
pub(crate) struct CreatePrice {
    /// The model, as provider/model
    #[arg(value_name = "PROVIDER/MODEL")]
    pub(crate) model: String,
    /// Price of input tokens
    #[arg(long, value_name = "DOLLARS", value_parser = micro_dollars)]
    pub(crate) input: u64,
    /// Price of input tokens read from the provider's cache; defaults to --input
    #[arg(long, value_name = "DOLLARS", value_parser = micro_dollars)]
    pub(crate) cache_read: Option<u64>,
    /// Price of input tokens written to the provider's cache; defaults to --input
    #[arg(long, value_name = "DOLLARS", value_parser = micro_dollars)]
    pub(crate) cache_write: Option<u64>,
    /// Price of output tokens
    #[arg(long, value_name = "DOLLARS", value_parser = micro_dollars)]
    pub(crate) output: u64,
    /// Price of input tokens cached for an hour or longer; estimated as twice --cache-write if omitted
    #[arg(long, value_name = "DOLLARS", value_parser = micro_dollars)]
    pub(crate) cache_write_long: Option<u64>,
    /// Input and output prices for prompts longer than TOKENS; cache prices scale with the input price. May be repeated
    #[arg(long, value_name = "TOKENS=INPUT,OUTPUT", value_parser = long_context)]
    pub(crate) above: Vec<(u64, u64, u64)>,
    /// Price multiplier for a provider's service tier: flex, scale, priority, fast, ultrafast or regional. May be repeated
    #[arg(long = "tier", value_name = "NAME=FACTOR", value_parser = tier_factor)]
    pub(crate) tiers: Vec<(String, u64)>,
    /// Price of one web search that the provider runs
    #[arg(long, value_name = "DOLLARS", value_parser = micro_dollars)]
    pub(crate) search: Option<u64>,
}

/// Set the prices of the configured models from a price list
///
/// Reads LiteLLM's model_prices_and_context_window.json, or api.json of models.dev. Models that the list lacks keep their
/// price. Needs the role lead or admin.
#[derive(Debug, Args)]
#[command(after_long_help = "\
Examples:
  aiex import prices api.json --dry-run
  aiex import prices api.json --provider work=azure")]
pub(crate) struct ImportPrices {
    /// File to read
    #[arg(value_name = "FILE", value_hint = ValueHint::FilePath)]
    pub(crate) file: PathBuf,
    /// Map your name for a provider to its name in the price file; may be repeated
    #[arg(long = "provider", value_name = "YOURS=LISTED", value_parser = pair)]
    pub(crate) providers: Vec<(String, String)>,
    /// Show what would change
    #[arg(long, short = 'n')]
    pub(crate) dry_run: bool,
}

/// Add users to a team, so that they can share a budget
///
/// The budgets and rules of all of a user's teams apply. Needs the role lead or admin.
#[derive(Debug, Args)]
#[command(after_long_help = "\
Examples:
  aiex create team core --member ana,bob
  aiex create budget money 100 --per month --team core")]
pub(crate) struct CreateTeam {
    /// Team name
    #[arg(value_name = "NAME")]
    pub(crate) name: String,
    /// Users to add, separated by commas; may be repeated
    #[arg(long = "member", value_name = "USER", required = true, value_delimiter = ',', value_parser = member)]
    pub(crate) members: Vec<String>,
    /// Remove them from their other teams
    #[arg(long = "move")]
    pub(crate) moves: bool,
}

/// Show model usage and its cost
///
/// Shows your own usage; leads, admins, operators and auditors see everyone's. Days begin at midnight UTC. Calls of the last
/// second may be missing.
#[derive(Debug, Args)]
#[command(after_long_help = "\
Examples:
  aiex show usage
  aiex show usage --by user --days 7")]
pub(crate) struct ShowUsage {
    /// How to group the rows
    #[arg(long, value_enum, default_value_t = UsageBy::Day)]
    pub(crate) by: UsageBy,
    /// How many days to look back, today included
    #[arg(long, value_name = "NUMBER", default_value_t = 30, value_parser = clap::value_parser!(u32).range(1..=400))]
    pub(crate) days: u32,
}

/// What usage is added up by.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub(crate) enum UsageBy {
    Day,
    User,
    Team,
    Model,
}

#[derive(Debug, Subcommand)]
pub(crate) enum RemoveWhat {
    Integration(crate::args::RemoveIntegration),
    /// Remove an MCP server and its tools
    Server {
        /// Its name, as shown by 'aiex list servers'
        name: String,
    },
    /// Remove a tag from its checkpoint
    Tag {
        /// The tag
        name: String,
    },
    /// Remove a budget
    Budget {
        /// Its name, as shown by 'aiex list budgets'
        #[arg(value_name = "NAME")]
        name: String,
    },
    /// Remove a user from their teams
    Member {
        /// The user
        #[arg(value_name = "USER")]
        user: String,
        /// Only from this team
        #[arg(long, value_name = "NAME")]
        team: Option<String>,
    },
    /// Lift a legal hold
    Hold {
        /// Name of the hold
        #[arg(value_name = "NAME")]
        name: String,
    },
}

#[derive(Debug, Subcommand)]
pub(crate) enum ReleaseWhat {
    /// Release the budget shares reserved by a dead node
    ///
    /// This happens automatically after ten minutes. Use it earlier only if you are sure that the node's process has exited:
    /// its unreported spending is shown as possible overshoot. Needs the role operator.
    Budgets {
        /// Id of the node, as shown by 'aiex list nodes'
        #[arg(value_name = "ID")]
        node: String,
    },
}

fn member(text: &str) -> Result<String, &'static str> {
    match text.trim() {
        "" => Err("write names as ana,bob"),
        name => Ok(name.to_owned()),
    }
}

fn pair(text: &str) -> Result<(String, String), String> {
    let (name, value) = text.split_once('=').ok_or("the value has no '=' sign")?;
    Ok((name.to_owned(), value.to_owned()))
}

fn tier_factor(text: &str) -> Result<(String, u64), String> {
    let (name, factor) = pair(text)?;
    Ok((
        name,
        micro_dollars(&factor).map_err(|_| "write it as priority=1.75")?,
    ))
}

fn long_context(text: &str) -> Result<(u64, u64, u64), String> {
    const FORM: &str = "write it as 200000=4,22.5";
    let (tokens, prices) = pair(text)?;
    let (input, output) = prices.split_once(',').ok_or(FORM)?;
    Ok((
        tokens.parse().map_err(|_| FORM)?,
        micro_dollars(input)?,
        micro_dollars(output)?,
    ))
}

/// Reads dollars with up to six digits behind the point as millionths.
pub(crate) fn micro_dollars(text: &str) -> Result<u64, String> {
    let wrong = || "write dollars as 20 or 0.125, with up to six decimal places".to_owned();
    let (whole, part) = text.split_once('.').unwrap_or((text, "0"));
    let is_number = |digits: &str| !digits.is_empty() && digits.bytes().all(|b| b.is_ascii_digit());
    if !is_number(whole) || !is_number(part) || part.len() > 6 {
        return Err(wrong());
    }
    let whole: u64 = whole.parse().map_err(|_| wrong())?;
    let part: u64 = format!("{part:0<6}").parse().map_err(|_| wrong())?;
    let micro = whole
        .checked_mul(1_000_000)
        .and_then(|it| it.checked_add(part));
    micro.ok_or_else(wrong)
}

/// List model calls that a budget or the policy refused, by UTC day
#[derive(Debug, Args)]
pub(crate) struct ListRefusals {
    /// Days to include, counting today
    #[arg(long, value_name = "NUMBER", default_value_t = 30, value_parser = clap::value_parser!(u32).range(1..=400))]
    pub(crate) days: u32,
}

#[cfg(test)]
mod tests {
    use super::micro_dollars;

    #[test]
    fn dollars_are_exact() {
        for (text, expected) in [
            ("20", 20_000_000),
            ("0.125", 125_000),
            ("1.000001", 1_000_001),
            ("0", 0),
        ] {
            assert_eq!(micro_dollars(text), Ok(expected), "{text}");
        }
        for text in [
            "",
            ".5",
            "5.",
            "-1",
            "1e3",
            "0.0000001",
            "$5",
            "1,5",
            "99999999999999999",
        ] {
            assert!(micro_dollars(text).is_err(), "{text}");
        }
    }
}
