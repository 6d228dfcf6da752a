//! Judges a value by itself. A found value is hidden wherever it stands, so a word, a name or a path must not pass.

pub(crate) const PASSWORD_BYTES_MIN: usize = 8;
const KEY_BYTES_MIN: usize = 16;
/// A timestamp has three.
const ODD_PAIRS_MIN: usize = 4;
const ODD_PAIRS_PERCENT_MIN: usize = 40;

/// For `a` to `z`, the letters that commonly follow it in the words of source code.
const FOLLOWERS: [&str; 26] = [
    "bcdfgiklmnprstuvwxy",
    "aeilorsu",
    "aehiklorstuy",
    "aceilmorsuy",
    "abcdfgilmnpqrstuvwxy",
    "aeilorstuy",
    "aehilnorsu",
    "aeilortu",
    "abcdefglmnoprstvxz",
    "eo",
    "eis",
    "adeiostuy",
    "abeiopsu",
    "acdefgiklostuvy",
    "abcdefgiklmnprstuvwx",
    "adehilorstu",
    "lu",
    "acdefgiklmnostuvwy",
    "acehiklopqtuwy",
    "acdehiloprsuwy",
    "abcdegilmnoprst",
    "aeio",
    "aehinors",
    "ceipt",
    "emops",
    "e",
];

/// True for what a person or a program may have chosen; false for `postgres`, `S3_SECRET_NAME` and `/api/v1/orders`.
pub(crate) fn is_password(value: &str) -> bool {
    if value.len() < PASSWORD_BYTES_MIN || is_template(value) || is_file(value) || is_example(value)
    {
        return false;
    }
    let has = |class: fn(&u8) -> bool| value.as_bytes().iter().any(class);
    let is_mixed_case = has(u8::is_ascii_lowercase) && has(u8::is_ascii_uppercase);
    let has_sign = value.contains(['!', '@', '#', '%', '&', '*', '+', '$']);
    let is_name =
        !is_mixed_case && value.contains('_') && value.split('_').all(|word| word.len() < 12);
    let is_path = value.contains('/') && (value.starts_with(['/', '.', '~']) || !is_mixed_case);
    let is_varied = has(u8::is_ascii_digit) && has(u8::is_ascii_alphabetic)
        || is_mixed_case && (has_sign || value.len() >= 24 && !value.contains(['.', '-', '_']));
    !is_name
        && (is_random(value)
            || is_varied && !is_path && !is_date_or_version(value) && !is_algorithm(value))
}

/// True for generated text in an alphabet such as hexadecimal or base64.
pub(crate) fn is_key(value: &str) -> bool {
    value.len() >= KEY_BYTES_MIN
        && value.bytes().all(|byte| is_key_byte(byte) || b"=:~%|,".contains(&byte))
        // no base64 alphabet has both, but a path with an id does
        && !(value.contains('/') && value.contains(['-', '_']))
        && !is_file(value)
        && is_random(value)
}

pub(crate) const fn is_key_byte(byte: u8) -> bool {
    byte.is_ascii_alphanumeric() || matches!(byte, b'+' | b'/' | b'_' | b'-' | b'.')
}

/// Counts neighbours that are rare in words. Entropy does not tell a name from a password of the same length.
pub(crate) fn is_random(value: &str) -> bool {
    let mut pairs = 0;
    let mut odd = 0;
    for (left, right) in value.bytes().zip(value.bytes().skip(1)) {
        let is_number = left.is_ascii_digit() && right.is_ascii_digit();
        if b"!@#%^&*~|".contains(&right) {
            pairs += 1;
            odd += usize::from(left.is_ascii_alphanumeric());
        }
        if left == right
            || is_number
            || !left.is_ascii_alphanumeric()
            || !right.is_ascii_alphanumeric()
        {
            continue;
        }
        let is_usual = left.is_ascii_alphabetic()
            && !(left.is_ascii_lowercase() && right.is_ascii_uppercase())
            && FOLLOWERS[usize::from(left.to_ascii_lowercase() - b'a')]
                .as_bytes()
                .contains(&right.to_ascii_lowercase());
        pairs += 1;
        odd += usize::from(!is_usual);
    }
    odd >= ODD_PAIRS_MIN && odd * 100 >= pairs * ODD_PAIRS_PERCENT_MIN
}

/// True for a value that refers to another: an interpolation, a variable, a URL or `<your-password>`.
pub(crate) fn is_template(value: &str) -> bool {
    let is_variable = |name: &str| {
        name.bytes()
            .all(|byte| matches!(byte, b'A'..=b'Z' | b'0'..=b'9' | b'_'))
    };
    let is_mark = |pair: &[u8]| matches!(pair, b"#{" | b"${" | b"$(" | b"{{" | b"{}" | b"<%");
    value.as_bytes().windows(2).any(is_mark)
        || value.as_bytes().windows(3).any(|it| it == b"://")
        || value.starts_with("arn:")
        || value.strip_prefix('$').is_some_and(is_variable)
        || value.starts_with(['<', '[', '{']) && value.ends_with(['>', ']', '}'])
}

/// Phoenix generates salts of eight characters, too few for [`is_random`].
pub(crate) fn is_short_salt(value: &str) -> bool {
    value.len() == 8
        && value.bytes().all(is_key_byte)
        && value.bytes().skip(1).any(|byte| byte.is_ascii_uppercase())
}

pub(crate) fn is_uuid(value: &str) -> bool {
    value.split('-').map(str::len).eq([8, 4, 4, 4, 12])
}

/// `password123` and its like stand in many tests, and protect nothing.
fn is_example(value: &str) -> bool {
    let word = value.trim_end_matches(|it: char| it.is_ascii_digit());
    let stock = ["new", "old", "my", "test"]
        .iter()
        .find_map(|it| word.strip_prefix(it));
    matches!(stock.unwrap_or(word), "password" | "secret" | "token")
        && "123456789".starts_with(&value[word.len()..])
}

/// Also true for a host and for an email address.
fn is_file(value: &str) -> bool {
    const ENDINGS: [&str; 22] = [
        "pem", "key", "crt", "p8", "p12", "json", "txt", "yml", "yaml", "ex", "exs", "js", "css",
        "html", "png", "jpg", "pdf", "gz", "tar", "com", "org", "net",
    ];
    value
        .rsplit_once('.')
        .is_some_and(|(_, ending)| ENDINGS.contains(&ending))
}

fn is_date_or_version(value: &str) -> bool {
    value.contains(['-', '.'])
        && value
            .bytes()
            .all(|byte| byte.is_ascii_digit() || b"-:.+TZvrc".contains(&byte))
}

fn is_algorithm(value: &str) -> bool {
    let is_family = |word: &str| {
        ["sha", "aes", "argon", "pbkdf", "oauth"]
            .iter()
            .any(|it| word.eq_ignore_ascii_case(it))
    };
    value.len() < KEY_BYTES_MIN
        && value
            .split(|it: char| !it.is_ascii_alphabetic())
            .any(is_family)
}
