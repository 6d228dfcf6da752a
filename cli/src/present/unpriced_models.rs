//! Models without a price, which budgets of money cannot count.

/// Models that are named; the others are counted.
const NAMED_MAX: usize = 5;

/// One line for each model, with what makes it count. `refused`: their calls are refused, not free.
pub(crate) fn told(models: &[String], refused: bool) -> Vec<String> {
    let what = match refused {
        true => "its calls are refused",
        false => "its cost is not counted",
    };
    let line = |model: &String| {
        format!(
            "no price for {model}: {what}; aiex create price {model} --input DOLLARS --output DOLLARS"
        )
    };
    let mut lines: Vec<String> = models.iter().take(NAMED_MAX).map(line).collect();
    if let Some(more @ 1..) = models.len().checked_sub(NAMED_MAX) {
        lines.push(format!(
            "and no price for {more} more; see: aiex list prices"
        ));
    }
    lines
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn many_models_are_counted() {
        let models: Vec<String> = (0..7).map(|number| format!("p/{number}")).collect();
        let lines = told(&models, false);
        assert!(lines[0].starts_with("no price for p/0: its cost is not counted"));
        assert_eq!(lines.len(), NAMED_MAX + 1);
        assert!(lines[NAMED_MAX].contains("2 more"), "{lines:?}");
        assert!(told(&models[..1], true)[0].contains("refused"));
        assert!(told(&[], false).is_empty());
    }
}
