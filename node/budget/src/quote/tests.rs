//! Generated requests of every dialect, from their bytes to their cost, against a provider's own bill.

use super::*;
use aiex_dialect::{Dialect, Glance};
use aiex_llm::Outcome;
use aiex_scripted_provider::priced::{self as provider, Dialect as Served, Dice};

const RUNS: u64 = 10_000;

/// The provider's prices as a lead has entered them, with some optional parts left out.
fn price(dice: &mut Dice) -> Price {
    let mut is_known = || dice.below(4) > 0;
    let [rates, long] = provider::RATES.map(|rates| {
        let [input, cache_read, cache_write, long, output] = rates.map(|it| it * MILLION);
        Rates {
            input,
            cache_read,
            cache_write,
            cache_write_long: is_known().then_some(long),
            output,
        }
    });
    let tiers = provider::PERCENT.into_iter().filter(|_| is_known());
    Price {
        rates,
        long_context: [(provider::LONG_PROMPT_TOKENS, long)].into(),
        tiers: tiers
            .map(|(name, percent)| (name.to_owned(), percent * 10_000))
            .collect(),
        search: is_known().then_some(provider::SEARCH),
    }
}

#[test]
fn no_field_passes_a_reservation_and_usage_is_the_bill_or_an_estimate() {
    let dialects = Dialect::ALL.map(|dialect| {
        (
            dialect,
            match dialect {
                Dialect::OpenaiChat => Served::OpenAi,
                Dialect::OpenaiResponses => Served::Responses,
                Dialect::Anthropic => Served::Anthropic,
                Dialect::Gemini => Served::Gemini,
                Dialect::Ollama => Served::Ollama,
            },
        )
    });
    let (mut bounded, mut exact) = (0, 0);
    for (seed, (dialect, served)) in (0..RUNS).zip(dialects.iter().cycle()) {
        let mut dice = Dice(seed);
        let body = provider::request(*served, "m", &mut dice).unwrap();
        let glance = Glance::of(*dialect, body.as_bytes()).unwrap();
        let intent = Intent {
            // the provider counts the bytes of an added limit too
            input_tokens: glance.input.tokens() + 12,
            output_tokens_max: glance.output_tokens_max,
            cost_factors: glance.cost_factors,
            route_window_tokens: Some(provider::WINDOW_TOKENS),
            ..Intent::default()
        };
        let quote = Quote::new(Arc::new(price(&mut dice)), &intent);
        let limit = quote.output_limits(1 << (16 + dice.below(14)), u64::MAX)[0]
            .filter(|_| intent.output_tokens_max.is_none());
        let limited =
            limit.map(|tokens| dialect.with_output_limit(body.as_bytes(), tokens).unwrap());
        let body = limited.map_or(body, |it| String::from_utf8(it.to_vec()).unwrap());
        let (answer, billed) =
            provider::serve(*served, &serde_json::from_str(&body).unwrap(), &mut dice);
        let usage = dialect
            .parse_reply(answer.to_string().as_bytes(), "s")
            .unwrap()
            .usage;
        let reserved = quote.most(limit);
        let figures = quote.figures(
            &Bill {
                usage,
                outcome: Outcome::Answered,
            },
            reserved,
        );
        // a money budget refuses the others
        if quote.gap().is_none() {
            bounded += 1;
            assert!(
                (billed..=reserved).contains(&figures.micro_usd),
                "seed {seed}: billed {billed}, reserved {reserved}, {figures:?}: {body}"
            );
        }
        if figures.uncertain_calls == 0 {
            exact += 1;
            assert_eq!(figures.micro_usd, billed, "seed {seed}: {body}");
        }
    }
    println!("{bounded} of {RUNS} have a bound, {exact} are exact");
    assert!(bounded > RUNS / 2 && exact > RUNS / 2);
}

#[test]
fn what_no_provider_confirmed_is_told_apart() {
    let quote = Quote::new(Arc::new(price(&mut Dice(0))), &Intent::default());
    let usage = Usage {
        input: 5,
        ..Usage::default()
    };
    let figures = |outcome| quote.figures(&Bill { usage, outcome }, 50);
    let whole = figures(Outcome::Answered);
    assert_eq!((whole.micro_usd, whole.margin_micro_usd), (20, 0));
    let broken = figures(Outcome::Abandoned);
    assert_eq!((broken.micro_usd, broken.uncertain_micro_usd), (20, 20));
    assert_eq!((broken.uncertain_calls, broken.margin_micro_usd), (1, 30));
}
