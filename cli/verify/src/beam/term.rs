//! Erlang's external term format. Project code writes these bytes, so depth and size are limited.

use std::{borrow::Cow, io::Read};

const VERSION: u8 = 131;
const COMPRESSED: u8 = 80;
const INFLATED_BYTES_MAX: u64 = 128 << 20;
const DEPTH_MAX: usize = 1_000;
const TERMS_MAX: usize = 16 << 20;

#[derive(Debug, PartialEq, Eq)]
pub(super) enum Term<'t> {
    Atom(&'t str),
    Integer(i32),
    Binary(&'t [u8]),
    /// A list of integers below 256.
    Charlist(&'t [u8]),
    Tuple(Vec<Self>),
    /// The tail of an improper list is its last element.
    List(Vec<Self>),
    /// Keys and values alternate.
    Map(Vec<Self>),
    /// Floats, large integers, bitstrings and functions, as they are encoded.
    Other(&'t [u8]),
}

/// Gives what [`Term::read`] reads.
pub(super) fn inflated(bytes: &[u8]) -> Option<Cow<'_, [u8]>> {
    match bytes {
        [VERSION, COMPRESSED, _, _, _, _, rest @ ..] => {
            let mut plain = Vec::new();
            flate2::bufread::ZlibDecoder::new(rest)
                .take(INFLATED_BYTES_MAX)
                .read_to_end(&mut plain)
                .ok()?;
            Some(plain.into())
        }
        [VERSION, rest @ ..] => Some(rest.into()),
        _ => None,
    }
}

impl<'t> Term<'t> {
    pub(super) fn read(rest: &'t [u8]) -> Option<Self> {
        Reader {
            rest,
            terms_left: TERMS_MAX,
        }
        .term(DEPTH_MAX)
    }

    pub(super) fn items(&self) -> &[Self] {
        match self {
            Self::Tuple(items) | Self::List(items) | Self::Map(items) => items,
            _ => &[],
        }
    }

    /// The value of a key in a map or a keyword list.
    pub(super) fn get(&self, key: &str) -> Option<&Self> {
        let is_it = |pair: &&[Self]| matches!(pair, [Self::Atom(name), _] if *name == key);
        match self {
            Self::Map(items) => items.chunks(2).find(is_it),
            _ => self.items().iter().map(Self::items).find(is_it),
        }?
        .last()
    }

    pub(super) fn text(&self) -> Option<&'t str> {
        match *self {
            Self::Atom(text) => Some(text),
            Self::Binary(bytes) | Self::Charlist(bytes) => str::from_utf8(bytes).ok(),
            _ => None,
        }
    }

    pub(super) fn number<N: TryFrom<i32>>(&self) -> Option<N> {
        match *self {
            Self::Integer(number) => number.try_into().ok(),
            _ => None,
        }
    }
}

struct Reader<'t> {
    rest: &'t [u8],
    terms_left: usize,
}

impl<'t> Reader<'t> {
    fn term(&mut self, depth: usize) -> Option<Term<'t>> {
        let (start, depth) = (self.rest, depth.checked_sub(1)?);
        let atom = |bytes| str::from_utf8(bytes).map_or(Term::Other(bytes), Term::Atom);
        Some(match self.number(1)? {
            97 => Term::Integer(self.number(1)? as i32),
            98 => Term::Integer(self.number(4)? as i32),
            115 | 119 => atom(self.sized(1)?),
            100 | 118 => atom(self.sized(2)?),
            109 => Term::Binary(self.sized(4)?),
            107 => Term::Charlist(self.sized(2)?),
            104 => Term::Tuple(self.terms(1, 1, depth)?),
            105 => Term::Tuple(self.terms(4, 1, depth)?),
            116 => Term::Map(self.terms(4, 2, depth)?),
            106 => Term::List(Vec::new()),
            108 => {
                let mut items = self.terms(4, 1, depth)?;
                items
                    .extend(Some(self.term(depth)?).filter(|tail| *tail != Term::List(Vec::new())));
                Term::List(items)
            }
            tag => {
                self.skip(tag, depth)?;
                Term::Other(&start[..start.len() - self.rest.len()])
            }
        })
    }

    fn skip(&mut self, tag: usize, depth: usize) -> Option<()> {
        let (terms, bytes) = match tag {
            70 => (0, 8),
            110 => (0, self.number(1)? + 1),
            77 | 111 => (0, self.number(4)? + 1),
            112 => (0, self.number(4)?.checked_sub(4)?),
            113 => (3, 0),
            88 => (1, 12),
            90 => (1, 4 + 4 * self.number(2)?),
            _ => return None,
        };
        for _ in 0..terms {
            self.term(depth)?;
        }
        self.rest.split_off(..bytes).map(drop)
    }

    fn terms(&mut self, width: usize, each: usize, depth: usize) -> Option<Vec<Term<'t>>> {
        let count = self
            .number(width)?
            .checked_mul(each)
            .filter(|it| *it <= self.rest.len())?;
        self.terms_left = self.terms_left.checked_sub(count)?;
        let mut terms = Vec::with_capacity(count);
        for _ in 0..count {
            terms.push(self.term(depth)?);
        }
        Some(terms)
    }

    fn sized(&mut self, width: usize) -> Option<&'t [u8]> {
        let size = self.number(width)?;
        self.rest.split_off(..size)
    }

    fn number(&mut self, width: usize) -> Option<usize> {
        Some(
            self.rest
                .split_off(..width)?
                .iter()
                .fold(0, |sum, byte| sum << 8 | usize::from(*byte)),
        )
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    #[test]
    fn depth_and_claimed_sizes_are_limited() {
        let nested = |depth| [[104, 1].repeat(depth), vec![106]].concat();
        assert!(Term::read(&nested(DEPTH_MAX - 1)).is_some());
        assert!(Term::read(&nested(1_000_000)).is_none());
        assert!(Term::read(&[108, 255, 255, 255, 255, 106]).is_none());
    }

    proptest! {
        #![proptest_config(ProptestConfig { rng_seed: prop::test_runner::RngSeed::Fixed(1), cases: 5_000, ..Default::default() })]
        #[test]
        fn what_follows_a_term_does_not_change_it(bytes in prop::collection::vec(prop_oneof![0..3_u8, 97..120_u8, any::<u8>()], 0..64)) {
            let longer = [&bytes[..], &[106]].concat();
            prop_assert!(Term::read(&bytes).is_none_or(|it| Some(it) == Term::read(&longer)));
        }
    }
}
