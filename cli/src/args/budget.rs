//! Budgets, prices and teams on the command line.

use clap::{Args, Subcommand, ValueEnum};

/// Limit what the team, a person, a token or a model may use
///
/// The same command with another amount changes the budget; what is used of it stays used. The limit holds over all
/// nodes together. By the day and the month it comes back at midnight UTC, by the minute and the hour steadily. Needs
/// the role lead or admin.
#[derive(Debug, Args)]
#[command(after_long_help = "\
Examples:
  aiex create budget money 500 --per month
  aiex create budget money 20 --per day --user ana
  aiex create budget requests 60 --per minute --model openai/gpt-5
  aiex create budget in-flight 4 --team core")]
pub(crate) struct CreateBudget {
    /// What is counted
    #[arg(value_name = "WHAT", value_parser = ["requests", "input-tokens", "output-tokens", "money", "in-flight"])]
    pub(crate) measure: String,
    /// How much of it; money in dollars
    #[arg(value_name = "AMOUNT")]
    pub(crate) amount: String,
    /// In which time; not for in-flight
    #[arg(long, value_name = "TIME", value_parser = ["minute", "hour", "day", "month"], required_if_eq_any([
        ("measure", "requests"), ("measure", "input-tokens"), ("measure", "output-tokens"), ("measure", "money"),
    ]))]
    pub(crate) per: Option<String>,
    #[command(flatten)]
    pub(crate) subject: BudgetSubject,
    /// What a node may use by the minute and the hour while it is cut off from the others: nothing, its own part, or all
    #[arg(long, value_name = "POLICY", value_parser = ["strict", "floor", "open"], default_value = "floor")]
    pub(crate) policy: String,
    /// What becomes of calls of models without a price, under a budget of money: they are free and not counted, or refused.
    /// Stays as it is if absent
    #[arg(long, value_name = "WHAT", value_parser = ["free", "refuse"])]
    pub(crate) unpriced: Option<String>,
}

/// Whom a budget binds: one of them, or everybody.
#[derive(Debug, Args)]
#[group(multiple = false)]
pub(crate) struct BudgetSubject {
    /// Only calls of this team
    #[arg(long, value_name = "NAME")]
    pub(crate) team: Option<String>,
    /// Only calls of this person
    #[arg(long, value_name = "NAME")]
    pub(crate) user: Option<String>,
    /// Only calls with this token, by its id
    #[arg(long, value_name = "ID")]
    pub(crate) token: Option<String>,
    /// Only calls of this model, as asked for or as provider/model
    #[arg(long, value_name = "NAME")]
    pub(crate) model: Option<String>,
}

/// Say what a model costs, so that money can be counted
///
/// In dollars for a million tokens, from the next call on; earlier calls keep their price. A model without a price costs
/// nothing. Needs the role lead or admin.
#[derive(Debug, Args)]
#[command(after_long_help = "\
Examples:
  aiex create price openai/gpt-5 --input 1.25 --cache-read 0.125 --output 10")]
pub(crate) struct CreatePrice {
    /// The model, as provider/model
    #[arg(value_name = "PROVIDER/MODEL")]
    pub(crate) model: String,
    /// For tokens that the model reads
    #[arg(long, value_name = "DOLLARS", value_parser = micro_dollars)]
    pub(crate) input: u64,
    /// For those that the provider still has from an earlier call; as the others if absent
    #[arg(long, value_name = "DOLLARS", value_parser = micro_dollars)]
    pub(crate) cache_read: Option<u64>,
    /// For those that it keeps for later calls; as the others if absent
    #[arg(long, value_name = "DOLLARS", value_parser = micro_dollars)]
    pub(crate) cache_write: Option<u64>,
    /// For tokens that it writes
    #[arg(long, value_name = "DOLLARS", value_parser = micro_dollars)]
    pub(crate) output: u64,
}

/// Put people into a team, so that budgets can bind them together
///
/// A person is in one team at most; who was in another one changes. Needs the role lead or admin.
#[derive(Debug, Args)]
#[command(after_long_help = "\
Examples:
  aiex create team core --member ana --member bob
  aiex create budget money 100 --per month --team core")]
pub(crate) struct CreateTeam {
    /// The team
    #[arg(value_name = "NAME")]
    pub(crate) name: String,
    /// Who is in it; may be given several times
    #[arg(long = "member", value_name = "USER", required = true)]
    pub(crate) members: Vec<String>,
}

/// Show what was used of the models, and what it cost
///
/// Yours; leads, admins, operators and auditors see everybody's. Days begin at midnight UTC. Calls of the last second may
/// be missing.
#[derive(Debug, Args)]
#[command(after_long_help = "\
Examples:
  aiex show usage
  aiex show usage --by user --days 7")]
pub(crate) struct ShowUsage {
    /// What the rows stand for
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

#[derive(Debug, Args)]
#[command(arg_required_else_help = true)]
pub(crate) struct Remove {
    #[command(subcommand)]
    pub(crate) what: RemoveWhat,
}

#[derive(Debug, Subcommand)]
pub(crate) enum RemoveWhat {
    /// Take an MCP server's tools away from the agent
    Server {
        /// Its name, as shown by 'aiex list servers'
        name: String,
    },
    /// Take a tag off its checkpoint
    Tag {
        /// The tag
        name: String,
    },
    /// Remove a budget, so that nothing is limited by it any more
    Budget {
        /// Its name, as shown by 'aiex list budgets'
        #[arg(value_name = "NAME")]
        name: String,
    },
    /// Take a person out of their team
    Member {
        /// Who it is
        #[arg(value_name = "USER")]
        user: String,
    },
    /// Lift a legal hold
    Hold {
        /// Name of the hold
        #[arg(value_name = "NAME")]
        name: String,
    },
}

#[derive(Debug, Args)]
#[command(arg_required_else_help = true)]
pub(crate) struct Release {
    #[command(subcommand)]
    pub(crate) what: ReleaseWhat,
}

#[derive(Debug, Subcommand)]
pub(crate) enum ReleaseWhat {
    /// Free the parts of budgets that a dead node held
    ///
    /// It happens by itself after ten minutes. Before that, use it only when the node's process has surely ended: what it
    /// may have spent is shown as possible overshoot. Needs the role operator.
    Budgets {
        /// Id of the node, as shown by 'aiex list nodes'
        #[arg(value_name = "ID")]
        node: String,
    },
}

/// Reads dollars with up to six digits behind the point as millionths.
pub(crate) fn micro_dollars(text: &str) -> Result<u64, String> {
    let wrong =
        || "write dollars as 20 or 0.125, with up to six digits behind the point".to_owned();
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
