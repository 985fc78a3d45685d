//! Step 3 shows that checking a lock and acquiring it in two separate commands is a race condition. A single atomic
//! command is safe.

use film::PictureKind;

use super::{LessonStep, Scene, StageOption, Task, scene};

pub(super) const STEP: LessonStep = LessonStep {
    number: 3,
    text: include_str!("text.md"),
    scripts: &[
        ("order-aabb", include_str!("order-aabb.toml")),
        ("order-abab", include_str!("order-abab.toml")),
        ("order-abba", include_str!("order-abba.toml")),
        ("order-baab", include_str!("order-baab.toml")),
        ("order-baba", include_str!("order-baba.toml")),
        ("order-bbaa", include_str!("order-bbaa.toml")),
    ],
    tasks: TASKS,
    required: &["b", "c"],
    scenes: &[Scene {
        picture: PictureKind::CommandLists,
        result: scene::entries,
        ..Scene::new("orders", &["d/orders"])
    }],
    stage: &[StageOption::MarkCriticalSection],
};

const TASKS: &[Task] = &[
    Task::of_puzzle("b", "both-inside").on_tab("both"),
    Task::of_puzzle("c", "one-command").on_tab("atomic"),
    Task::of_scenes("d", &["orders"]),
];
