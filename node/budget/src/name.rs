//! The name of a budget says what it means: what is counted, in which span of time, and whom it binds. It is also the key of
//! the cluster's limit, so that nothing has to be looked up.

use std::{fmt, str::FromStr};

use aiex_coordinator::{IsolationPolicy, LimitKind, Rate};

use crate::{Error, folded_user};

/// `money/month/user:ana`. At most one budget has it.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Name {
    measure: Measure,
    window: Window,
    subject: Subject,
}

/// Whom a budget binds.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Subject {
    /// All calls together.
    Everybody,
    /// The calls of everybody in one team.
    Team(String),
    /// The calls of one person, with all their tokens.
    User(String),
    /// The calls made with one token, by its id.
    Token(String),
    /// The calls of one model, as people ask for it or as `provider/model`.
    Model(String),
    /// The calls of one person to one model.
    UserOnModel {
        /// As in [`Self::User`].
        user: String,
        /// As in [`Self::Model`].
        model: String,
    },
}

/// A word list: each value has one name, which reads and prints.
macro_rules! words {
    ($(#[$doc:meta])* $name:ident { $($(#[$variant_doc:meta])* $variant:ident = $text:literal,)+ }) => {
        $(#[$doc])*
        #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
        pub enum $name { $($(#[$variant_doc])* $variant,)+ }

        impl $name {
            /// Every value, in order.
            pub const ALL: &'static [Self] = &[$(Self::$variant),+];

            /// Returns its name.
            pub const fn name(self) -> &'static str {
                match self { $(Self::$variant => $text),+ }
            }
        }

        impl fmt::Display for $name {
            fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str(self.name())
            }
        }
    };
}

words! {
    /// What a budget counts.
    Measure {
        /// Calls of models.
        Requests = "requests",
        /// Tokens that models read, cached ones too.
        InputTokens = "input-tokens",
        /// Tokens that models write.
        OutputTokens = "output-tokens",
        /// Millionths of a dollar, by the cluster's prices.
        Money = "money",
        /// Calls that run at the same time.
        InFlight = "in-flight",
    }
}

words! {
    /// The span of time in which a budget counts.
    Window {
        /// Right now.
        Moment = "moment",
        /// Comes back steadily.
        Minute = "minute",
        /// Comes back steadily.
        Hour = "hour",
        /// Comes back at midnight, UTC.
        Day = "day",
        /// Comes back on the first, UTC.
        Month = "month",
    }
}

impl Name {
    /// Names a budget.
    ///
    /// # Errors
    /// [`Error::Window`] where that cannot be counted.
    pub fn new(measure: Measure, window: Window, subject: Subject) -> Result<Self, Error> {
        if (measure == Measure::InFlight) != (window == Window::Moment) {
            return Err(Error::Window { measure, window });
        }
        Ok(Self {
            measure,
            window,
            subject,
        })
    }

    /// Returns the budgets that bind calls of these subjects, each with its key. It runs for every call, and of its hundred
    /// candidates few have a limit: nothing is allocated for the others.
    pub(crate) fn of_all(
        subjects: &[Subject],
        is_limited: impl Fn(&[u8]) -> bool,
    ) -> Vec<(Vec<u8>, Self)> {
        let subjects: Vec<_> = subjects.iter().map(|it| (it, it.to_string())).collect();
        let (mut found, mut key) = (Vec::new(), String::with_capacity(128));
        for (measure, window) in Measure::ALL
            .iter()
            .flat_map(|m| Window::ALL.iter().map(move |w| (*m, *w)))
        {
            for (subject, written) in &subjects {
                key.clear();
                key.extend([measure.name(), "/", window.name(), "/", written]);
                if is_limited(key.as_bytes())
                    && let Ok(name) = Self::new(measure, window, (*subject).clone())
                {
                    found.push((name.key(), name));
                }
            }
        }
        found
    }

    /// Returns what is counted.
    pub const fn measure(&self) -> Measure {
        self.measure
    }

    /// Returns the span of time.
    pub const fn window(&self) -> Window {
        self.window
    }

    /// Returns whom it binds.
    pub const fn subject(&self) -> &Subject {
        &self.subject
    }

    /// Returns it with an email address in lower case.
    pub(crate) fn folded(mut self) -> Self {
        if let Subject::User(user) | Subject::UserOnModel { user, .. } = &mut self.subject {
            *user = folded_user(user).into_owned();
        }
        self
    }

    pub(crate) fn key(&self) -> Vec<u8> {
        self.to_string().into_bytes()
    }

    /// What the cluster has to count. A rate may be used all at once, and a node that is cut off keeps its part of it;
    /// what is counted by the day or the month is never passed.
    pub(crate) fn limit(&self, amount: u64) -> (LimitKind, IsolationPolicy) {
        let rate = match self.window {
            Window::Moment => {
                return (
                    LimitKind::InFlight { most: amount },
                    IsolationPolicy::Strict,
                );
            }
            Window::Day | Window::Month => {
                return (LimitKind::Budget { cap: amount }, IsolationPolicy::Strict);
            }
            Window::Minute => Rate::per_minute(amount),
            Window::Hour => Rate::per_hour(amount),
        };
        let burst = amount;
        (LimitKind::Rate { rate, burst }, IsolationPolicy::FLOOR)
    }
}

impl fmt::Display for Name {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}/{}/{}", self.measure, self.window, self.subject)
    }
}

impl fmt::Display for Subject {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Everybody => f.write_str("all"),
            Self::Team(name) => write!(f, "team:{name}"),
            Self::User(name) => write!(f, "user:{name}"),
            Self::Token(id) => write!(f, "token:{id}"),
            Self::Model(name) => write!(f, "model:{name}"),
            Self::UserOnModel { user, model } => write!(f, "user:{user},model:{model}"),
        }
    }
}

impl FromStr for Name {
    type Err = Error;

    fn from_str(text: &str) -> Result<Self, Error> {
        let unknown = || Error::Name {
            text: text.to_owned(),
        };
        let mut parts = text.splitn(3, '/');
        let mut part = || parts.next().unwrap_or_default();
        let (measure, window, subject) = (part(), part(), part());
        let measure = Measure::ALL.iter().find(|it| it.name() == measure);
        let window = Window::ALL.iter().find(|it| it.name() == window);
        let subject = match subject.split_once(':') {
            None if subject == "all" => Subject::Everybody,
            Some(("team", name)) if !name.is_empty() => Subject::Team(name.to_owned()),
            Some(("user", name)) if !name.is_empty() => match name.split_once(",model:") {
                None => Subject::User(name.to_owned()),
                Some(("", _) | (_, "")) => return Err(unknown()),
                Some((user, model)) => Subject::UserOnModel {
                    user: user.to_owned(),
                    model: model.to_owned(),
                },
            },
            Some(("token", id)) if !id.is_empty() => Subject::Token(id.to_owned()),
            Some(("model", name)) if !name.is_empty() => Subject::Model(name.to_owned()),
            _ => return Err(unknown()),
        };
        let measure = measure.ok_or_else(unknown)?;
        Self::new(*measure, *window.ok_or_else(unknown)?, subject)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_read_as_they_print() {
        for text in [
            "money/month/user:ana",
            "money/day/team:core",
            "money/day/user:ana,model:p/x",
            "requests/minute/all",
            "input-tokens/hour/model:openai/gpt-5:latest",
            "output-tokens/day/token:t-1",
            "in-flight/moment/user:a:b/c",
        ] {
            let name: Name = text.parse().unwrap();
            assert_eq!(name.to_string(), text);
        }
    }

    #[test]
    fn what_names_nothing_is_refused() {
        for text in [
            "",
            "money",
            "money/month",
            "money/month/",
            "money/month/ana",
            "money/month/user:",
            "money/year/all",
            "money/day/user:ana,model:",
            "gold/month/all",
            "money/moment/all",
            "in-flight/minute/all",
            "money/month/all/",
        ] {
            assert!(text.parse::<Name>().is_err(), "{text}");
        }
    }

    #[test]
    fn money_is_never_passed_and_rates_survive_silence() {
        let limit = |text: &str| text.parse::<Name>().unwrap().limit(60);
        assert_eq!(
            limit("money/month/all"),
            (LimitKind::Budget { cap: 60 }, IsolationPolicy::Strict)
        );
        assert_eq!(
            limit("in-flight/moment/all"),
            (LimitKind::InFlight { most: 60 }, IsolationPolicy::Strict)
        );
        let rate = LimitKind::Rate {
            rate: Rate::per_second(1),
            burst: 60,
        };
        assert_eq!(limit("requests/minute/all"), (rate, IsolationPolicy::FLOOR));
    }
}
