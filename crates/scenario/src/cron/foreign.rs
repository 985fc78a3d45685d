//! Recognises the schedules of AWS, Jenkins, Kubernetes and systemd, so that a refusal can name them.

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ForeignSyntax {
    Aws,
    Jenkins,
    Kubernetes,
    Systemd,
}

const SYSTEMD_WORDS: [&str; 9] =
    ["minutely", "hourly", "daily", "weekly", "monthly", "quarterly", "semiannually", "yearly", "annually"];

impl ForeignSyntax {
    pub(super) fn of(text: &str) -> Option<ForeignSyntax> {
        let text = text.to_ascii_lowercase();
        let words: Vec<&str> = text.split_whitespace().collect();
        if is_aws(&words) {
            Some(ForeignSyntax::Aws)
        } else if is_jenkins(&words) {
            Some(ForeignSyntax::Jenkins)
        } else {
            is_systemd(&words).then_some(ForeignSyntax::Systemd)
        }
    }

    pub(super) fn form(self) -> &'static str {
        match self {
            ForeignSyntax::Aws => "the form of AWS EventBridge",
            ForeignSyntax::Jenkins => "the form of Jenkins",
            ForeignSyntax::Kubernetes => "a Kubernetes manifest",
            ForeignSyntax::Systemd => "the form of a systemd timer",
        }
    }

    pub(super) fn remedy(self) -> &'static str {
        match self {
            ForeignSyntax::Aws => {
                "put `0` for the second in front of its six fields and set the dialect to `quartz`, or write a rate as \
                 an interval such as `@every 5m`"
            }
            ForeignSyntax::Jenkins => {
                "`H` stands for a number that Jenkins derives from the job's name, so write that number"
            }
            ForeignSyntax::Kubernetes => {
                "copy a CronJob's `schedule` and `timeZone` into the form for a new schedule, or into `aegis schedule \
                 add FILE NAME --cron '...' --time-zone ZONE`. When the clocks change, Kubernetes can skip or repeat a \
                 job that Aegis fires once"
            }
            ForeignSyntax::Systemd => "write its times as a cron expression: minute, hour, day, month and weekday",
        }
    }
}

/// Whether a file is a Kubernetes manifest, in YAML or JSON. A Helm template counts too.
pub fn is_kubernetes(text: &str) -> bool {
    let text = text.trim_start_matches('\u{feff}').trim_start();
    let separators: &[char] = if text.starts_with('{') { &['\n', '{', ','] } else { &['\n'] };
    let keys = || {
        text.split(separators).filter_map(|entry| Some(entry.split_once(':')?.0.trim_matches([' ', '\t', '-', '"'])))
    };
    ["apiVersion", "kind"].iter().all(|wanted| keys().any(|key| key == *wanted))
}

/// AWS has no seconds and ends with the year, so its `?` is one field further left than that of Quartz.
fn is_aws(words: &[&str]) -> bool {
    let is_wrapped = ["cron(", "rate(", "at("].iter().any(|start| words.concat().starts_with(start));
    let is_year = |word: &str| word.chars().all(|c| c.is_ascii_digit() || "*,-/".contains(c));
    is_wrapped || matches!(words, [_, _, day, _, weekday, year] if (*day == "?") != (*weekday == "?") && is_year(year))
}

fn is_jenkins(words: &[&str]) -> bool {
    let mut items = words.iter().take(5).flat_map(|word| word.split(','));
    items.any(|item| item == "h" || item.starts_with("h/") || item.starts_with("h("))
}

fn is_systemd(words: &[&str]) -> bool {
    let is_date_or_time = |word: &&str| {
        let is_numeric = word.chars().all(|c| c.is_ascii_digit() || "*:,./-~".contains(c));
        is_numeric && (word.contains(':') || word.starts_with("*-"))
    };
    match words {
        [first, ..] if first.starts_with("on") && words.concat().contains('=') => true,
        [word] if SYSTEMD_WORDS.contains(word) => true,
        [first, ..] if first.starts_with('@') => false,
        _ => words.len() < 5 && words.iter().any(is_date_or_time),
    }
}
