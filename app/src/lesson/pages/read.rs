//! Parses the text of a step: Markdown with embeds. The first line is `# Title`, followed by the subtitle as a quote
//! (`>`). An embed begins with `:::kind words` and ends with `:::`. Each parser below documents the syntax of its
//! embed. Unknown embeds, terms and lines are errors.

use course::homework::exercises_of_step;
use course::lesson::lease_choice::LeaseRun;
use course::lesson::scene::ExpectedEnding;
use course::lesson::{Check, LessonStep, scripts};
use film::{Animation, Film, PictureKind, SyncMoment, SyncPoint};
use pulldown_cmark::{Event, Options, Parser};

use super::content::{StepText, TaskText, Term, branch_id};
use crate::lesson::scenes::data::{
    Activity, Choice, Question, RelatedExercise, SceneData, SceneRunData, SceneSwitch, StrategyIntro,
};
use crate::ui::highlight;
use crate::ui::markup::{Markup, inline};

struct StepParser<'a> {
    markup: Markup<'a>,
    problems: Vec<String>,
    text: StepText,
}

/// Parses the glossary: headings `## word` or `## word | other name`, each followed by an explanation. Returns the
/// terms and all problems.
pub(super) fn glossary(text: &str) -> (Vec<Term>, Vec<String>) {
    let headings = text.lines().filter_map(|line| line.strip_prefix("## "));
    let term_words: Vec<String> = headings.map(|heading| columns::<2>(heading)[0].to_owned()).collect();
    let mut parser = StepParser::new(&term_words);
    let mut terms = Vec::new();
    for section in text.split("\n## ").skip(1) {
        let (heading, rest) = section.split_once('\n').unwrap_or((section, ""));
        let [word, other_name] = columns(heading).map(str::to_owned);
        let html = parser.inline_html(rest);
        if html.is_empty() {
            parser.problems.push(format!("the term {word:?} has no explanation"));
        }
        terms.push(Term { word, other_name: Some(other_name).filter(|name| !name.is_empty()), html });
    }
    (terms, parser.problems)
}

/// Parses a step's Markdown. Returns the parsed text and any errors.
pub(super) fn step(step: &LessonStep, text: &str, terms: &[String]) -> (StepText, Vec<String>) {
    let mut parser = StepParser::new(terms);
    let (title, rest) = text.split_once('\n').unwrap_or((text, ""));
    let title = title.strip_prefix("# ").unwrap_or_else(|| {
        parser.problems.push("the first line must be `# Title`".to_owned());
        title
    });
    let lines: Vec<&str> = rest.lines().skip_while(|line| line.is_empty()).collect();
    let (quoted, rest) = lines.split_at(lines.iter().take_while(|line| line.starts_with('>')).count());
    let quoted: Vec<&str> = quoted.iter().map(|line| line.trim_start_matches('>').trim()).collect();
    if quoted.is_empty() {
        parser.problems.push("the title must be followed by a subtitle, as `> …`".to_owned());
    }
    parser.text.page.step = step.number;
    parser.text.page.title = title.trim().to_owned();
    parser.text.page.topic = quoted.join(" ");
    parser.text.page.exercises.extend(exercises_of_step(step.number).map(|exercise| RelatedExercise {
        path: format!("/homework/{}", exercise.slug),
        title: exercise.title.to_owned(),
        minutes: exercise.minutes,
    }));
    parser.parse_blocks(step, rest);
    (parser.text, parser.problems)
}

/// Returns the names of all strategies and of their deliberately broken variants.
fn strategy_names() -> Vec<String> {
    let names = domain::strategy::ALL.iter().flat_map(|info| {
        let variants = info.variants.iter().map(|variant| format!("{}/{}", info.name, variant.name));
        std::iter::once(info.name.to_owned()).chain(variants)
    });
    names.collect()
}

/// Splits a line at `|` into `N` trimmed columns. Missing columns are empty.
fn columns<const N: usize>(line: &str) -> [&str; N] {
    let mut columns = line.splitn(N, '|').map(str::trim);
    std::array::from_fn(|_| columns.next().unwrap_or_default())
}

/// Turns one line of Markdown into text without markup, with typographic quotes.
fn plain_text(line: &str) -> String {
    let text = Parser::new_ext(line, Options::ENABLE_SMART_PUNCTUATION).filter_map(|event| match event {
        Event::Text(text) | Event::Code(text) => Some(text.into_string()),
        _ => None,
    });
    text.collect()
}

/// Makes links open in a new tab, so that the task stays on the screen.
fn in_new_tab(html: &str) -> String {
    html.replace("<a href=", "<a target=\"_blank\" href=")
}

impl<'a> StepParser<'a> {
    fn new(terms: &'a [String]) -> StepParser<'a> {
        StepParser { markup: Markup { terms }, problems: Vec::new(), text: StepText::default() }
    }

    /// Converts Markdown paragraphs to HTML.
    fn html(&mut self, text: &str) -> String {
        self.markup.html(text, &mut self.problems, &mut self.text.claims)
    }

    /// Converts one line of Markdown to HTML, without the enclosing `<p>`.
    fn inline_html(&mut self, text: &str) -> String {
        inline(&self.html(text))
    }

    fn parse_blocks(&mut self, step: &LessonStep, lines: &[&str]) {
        let mut prose: Vec<&str> = Vec::new();
        let mut lines = lines.iter();
        while let Some(line) = lines.next() {
            let Some(head) = line.strip_prefix(":::") else {
                prose.push(line);
                continue;
            };
            self.add_to_explanation(&std::mem::take(&mut prose).join("\n"));
            let body: Vec<&str> = lines.by_ref().take_while(|line| **line != ":::").copied().collect();
            let (kind, header) = head.split_once(' ').unwrap_or((head, ""));
            self.parse_embed(step, kind, header, &body);
        }
        self.add_to_explanation(&prose.join("\n"));
    }

    fn parse_embed(&mut self, step: &LessonStep, kind: &str, header: &str, body: &[&str]) {
        match kind {
            "scene" => self.scene(step, header, body),
            "activity" => self.activity(step, header, body),
            "prediction" | "key" => self.scene_question(kind, header, body),
            "decision" => self.decision(header, body),
            "tradeoffs" => self.table(step, header, body, Activity::Tradeoffs(String::new())),
            "app-tests" => self.table(step, header, body, Activity::AppTests(String::new())),
            "guesses" => {
                let guesses = self.parse_quiz(body);
                if let Some(scene) = self.earlier_scene(kind, header) {
                    scene.guesses = guesses;
                }
            }
            "statement" => {
                if let Some(scene) = self.earlier_scene(kind, header) {
                    scene.statement = body.iter().map(|line| highlight::html("sql", line)).collect();
                }
            }
            "task" => self.parse_task(header, body),
            "explain" => self.add_to_explanation(&body.join("\n")),
            "real" => self.add_to_explanation(&format!("### In practice: {header}\n\n{}", body.join("\n"))),
            "meet" => self.strategy_intro(header, body),
            "editor" => self.fill_activities(
                header,
                Activity::Editor { example: body.join("\n") + "\n", strategies: strategy_names() },
            ),
            "quiz" => {
                let questions = self.parse_quiz(body);
                self.fill_activities(header, Activity::Quiz(questions));
            }
            other => self.problems.push(format!(
                "unknown embed type {other:?}; use scene, activity, prediction, key, decision, task, explain, real, \
                 meet, statement, editor, quiz, tradeoffs, app-tests or guesses"
            )),
        }
    }

    fn earlier_scene(&mut self, kind: &str, id: &str) -> Option<&mut SceneData> {
        let scene = self.text.page.scenes.iter_mut().find(|scene| scene.id == id);
        if scene.is_none() {
            self.problems.push(format!("`{kind} {id}` must name an earlier scene"));
        }
        scene
    }

    /// All text outside scenes and questions belongs to the explanation.
    fn add_to_explanation(&mut self, text: &str) {
        let html = self.html(text);
        self.text.page.explanation += &html;
    }

    fn scene(&mut self, step: &LessonStep, header: &str, body: &[&str]) {
        let mut data = self.scene_block(step, header, body);
        if step.scene(&data.id).is_some_and(|rules| rules.picture == PictureKind::Lease) {
            data.runs.extend(LeaseRun::all().map(|run| self.lease_run(run)));
        }
        let Some(rules) = step.scene(&data.id).filter(|_| !data.runs.is_empty() && !data.headline.is_empty()) else {
            let id = data.id;
            return self.problems.push(format!(
                "scene {id:?} must be listed in its lesson step's `SCENES`, and must have the lines \
                 `+ scenario | label | ending` and `! headline`"
            ));
        };
        // The sync points of the learner's test depend on the learner's choices.
        let has_sync_points = rules.picture == PictureKind::Test
            || self.text.sync_points.get(&data.id).is_some_and(|sync_points| sync_points.len() > 1);
        if data.runs.len() > 1 && !has_sync_points {
            self.problems.push(format!("scene {:?} has several runs, so it must have several sync points", data.id));
        }
        let mut previous_opening = None;
        for run in data.runs.iter_mut().filter(|_| rules.picture.has_switches()) {
            let opening =
                scripts::find(&run.script).map(|script| Animation::of(Film::before(&script.setup, scripts::TICK_MS)));
            if opening != previous_opening {
                run.opening.clone_from(&opening);
                previous_opening = opening;
            }
        }
        self.text.page.scenes.push(SceneData {
            highlighted: rules.stop.map(|stop| stop.look),
            picture: rules.picture,
            ..data
        });
    }

    /// Parses the introduction of a scene's strategy. The header names the scene. The body has a code block with the
    /// deciding command, `+ when to choose it`, and `- what to watch out for`.
    fn strategy_intro(&mut self, scene: &str, body: &[&str]) {
        let code: Vec<&str> = body.iter().skip(1).take_while(|line| **line != "```").copied().collect();
        let mut line = |start| body.iter().find_map(|line| line.strip_prefix(start)).map(|text| self.inline_html(text));
        let profile = line("+ ").zip(line("- "));
        let command = highlight::html("sql", &code.join("\n"));
        match (self.text.page.scenes.iter_mut().find(|other| other.id == scene), profile) {
            (Some(scene), Some((choose, beware))) => scene.profile = Some(StrategyIntro { command, choose, beware }),
            _ => {
                self.problems.push(format!("`meet {scene}` must name an earlier scene, and have a `+` and a `-` line"))
            }
        }
    }

    /// Parses an `:::activity` embed: a puzzle, matrix, editor or quiz task. The embed's id is the task's tab.
    fn activity(&mut self, step: &LessonStep, header: &str, body: &[&str]) {
        let data = self.scene_block(step, header, body);
        let activity = match step.task_of_tab(&data.id).map(|task| task.check) {
            Some(Check::Puzzle(id)) => Activity::Puzzle(id.to_owned()),
            Some(Check::Matrix(_)) => Activity::Matrix,
            Some(Check::OwnRuns(_)) => Activity::Editor { example: String::new(), strategies: Vec::new() },
            Some(Check::Quiz(_)) => Activity::Quiz(Vec::new()),
            Some(Check::Scenes | Check::LearnerTest(_)) | None => {
                return self.problems.push(format!(
                    "the id of activity {:?} must match the id of a puzzle, matrix, editor or quiz task",
                    data.id
                ));
            }
        };
        let html = in_new_tab(&data.html);
        self.text.page.scenes.push(SceneData { html, activity: Some(activity), ..data });
    }

    /// Parses a tab with a table of results, which the server adds. It is written like an activity, and has no task.
    fn table(&mut self, step: &LessonStep, header: &str, body: &[&str], activity: Activity) {
        let data = self.scene_block(step, header, body);
        self.text.page.scenes.push(SceneData { activity: Some(activity), ..data });
    }

    /// Copies the body of an `:::editor` or `:::quiz` block into every activity of that kind parsed so far, or
    /// only into the one that its header names.
    fn fill_activities(&mut self, id: &str, content: Activity) {
        let scenes = self.text.page.scenes.iter_mut().filter(|scene| id.is_empty() || scene.id == id);
        for activity in scenes.filter_map(|scene| scene.activity.as_mut()) {
            if std::mem::discriminant(activity) == std::mem::discriminant(&content) {
                activity.clone_from(&content);
            }
        }
    }

    /// Parses a scene or activity. The header is `id | title`, optionally followed by `| subtitle`. Besides the story,
    /// the body has these lines:
    ///
    /// - `+ scenario | label | ending | explanation` for each run
    /// - `@ [replica] moment | caption` for each sync point, and in a test also `| statements`. A single run with
    ///   fewer than two sync points plays frame by frame, from its sync point on. A sync point that begins with `2: ` is only about the
    ///   second run.
    /// - `~ code | code`, for the lines that the scene adds to the job
    /// - `& label | text`, for a switch and what it changes
    /// - `^ id | label`, for a button that leads from the conclusion to an extra
    /// - `< id`, if the scene only opens that scene or activity, and shares its tab
    /// - `> label`, if the scene stops until the learner strikes with this button
    /// - `! headline` and `= text` for the conclusion. A puzzle brings its own.
    fn scene_block(&mut self, step: &LessonStep, header: &str, body: &[&str]) -> SceneData {
        let [id, title, subtitle] = columns(header).map(str::to_owned);
        let mut data = SceneData { is_extra: step.is_extra(&id), id, title, subtitle, ..SceneData::default() };
        let mut story = Vec::new();
        for line in body {
            match line.split_at_checked(2) {
                Some(("+ ", run)) => data.runs.push(self.parse_run(run)),
                Some(("@ ", sync_point)) => self.parse_sync_point(&data.id, sync_point),
                Some(("< ", id)) => data.opens = Some(id.to_owned()),
                Some(("> ", text)) => data.strike_label = Some(plain_text(text)),
                Some(("~ ", code)) => data.added_code.extend(code.split('|').map(|code| code.trim().to_owned())),
                Some(("& ", switch)) => {
                    let [label, text] = columns(switch);
                    data.switch = Some(SceneSwitch { label: plain_text(label), html: self.html(text) });
                }
                Some(("^ ", follow_up)) => data.follow_up = Some(columns::<2>(follow_up).map(plain_text).into()),
                Some(("! ", text)) => data.headline = self.inline_html(text),
                Some(("= ", text)) => data.after += &self.html(text),
                _ => story.push(*line),
            }
        }
        data.html = self.html(&story.join("\n"));
        let is_puzzle = step.task_of_tab(&data.id).is_some_and(|task| matches!(task.check, Check::Puzzle(_)));
        if data.title.is_empty() || data.html.is_empty() || (data.after.is_empty() && !is_puzzle) {
            let id = &data.id;
            self.problems
                .push(format!("scene or activity {id:?} must have a title, a text and a conclusion (`= text`)"));
        }
        data
    }

    fn parse_run(&mut self, line: &str) -> SceneRunData {
        let [script, label, ending, after] = columns(line);
        match ExpectedEnding::named(ending) {
            Some(ending) => drop(self.text.endings.insert(script.to_owned(), ending)),
            None => self.problems.push(format!(
                "run {script:?} must have a label and an ending: once, twice, missed, together, apart, taken-over, kept, open, \
                 or counts such as `3 ran, 1 paid`"
            )),
        }
        SceneRunData {
            script: script.to_owned(),
            label: label.to_owned(),
            after: self.inline_html(after),
            opening: None,
        }
    }

    fn lease_run(&mut self, run: LeaseRun) -> SceneRunData {
        self.text.endings.insert(run.script(), run.ending());
        SceneRunData { script: run.script(), label: run.title().to_owned(), after: run.explanation(), opening: None }
    }

    fn parse_sync_point(&mut self, scene: &str, line: &str) {
        let [when, caption, code] = columns(line);
        let numbered = when.split_once(": ").and_then(|(number, when)| Some((number.parse::<usize>().ok()?, when)));
        let (run, when) = numbered.map_or((None, when), |(number, when)| (number.checked_sub(1), when));
        let (replica, moment) = when.split_once(' ').unwrap_or(("", when));
        let Some(moment) = SyncMoment::named(moment) else {
            return self
                .problems
                .push(format!("scene {scene:?}: there is no moment {moment:?}; see `film::SyncMoment`"));
        };
        let code = code.split_inclusive(';').map(|statement| statement.trim().to_owned()).collect();
        let sync_point = SyncPoint { moment, replica: replica.to_owned(), run, caption: plain_text(caption), code };
        self.text.sync_points.entry(scene.to_owned()).or_default().push(sync_point);
    }

    /// Parses a question that is asked before a run (`prediction`) or during playback (`key`). The header is
    /// `id in scene`. In a scene with one run, a key question begins with `@ caption`, which sums up the moment of the
    /// stop. With several runs, the sync points do that.
    fn scene_question(&mut self, kind: &str, header: &str, mut body: &[&str]) {
        let (id, scene) = header.split_once(" in ").unwrap_or((header, ""));
        if let Some(caption) = body.first().and_then(|line| line.strip_prefix("@ ")).filter(|_| kind == "key") {
            self.text.stop_captions.insert(scene.to_owned(), plain_text(caption));
            body = &body[1..];
        }
        let question = Some(self.parse_question(id.to_owned(), body));
        match self.text.page.scenes.iter_mut().find(|other| other.id == scene) {
            Some(scene) if kind == "key" => scene.key_question = question,
            Some(scene) => scene.prediction = question,
            None => self
                .problems
                .push(format!("question {id:?} must name an earlier scene in its header: `{id} in <scene>`")),
        }
    }

    /// Parses a question without a right answer, at which a scene stops. The header is `id in scene`. Each choice is
    /// followed by the sync points that it leads to. They come before the scene's last one.
    fn decision(&mut self, header: &str, body: &[&str]) {
        let (_, scene) = header.split_once(" in ").unwrap_or_default();
        let mut question = Vec::new();
        let mut branch = String::new();
        for line in body {
            if let Some(choice) = line.strip_prefix("- ") {
                branch = branch_id(scene, columns::<2>(choice)[0]);
            }
            match line.strip_prefix("@ ") {
                Some(sync_point) => self.parse_sync_point(&branch, sync_point),
                None => question.push(*line),
            }
        }

        self.scene_question("key", header, &question);
    }

    /// Parses the body of a question: its text, a line `- value | text | note` per choice (`- value * | …` if it is
    /// right; the note is optional), `= text` for the explanation, and `? text` for a hint.
    fn parse_question(&mut self, id: String, body: &[&str]) -> Question {
        let (mut question_lines, mut after, mut choices, mut hint) =
            (Vec::new(), Vec::new(), Vec::new(), String::new());
        for line in body {
            if let Some(choice) = line.strip_prefix("- ") {
                let (value, text) = choice.split_once('|').unwrap_or((choice, ""));
                let (value, right) = match value.trim().strip_suffix('*') {
                    Some(value) => (value.trim(), true),
                    None => (value.trim(), false),
                };
                if text.trim().is_empty() {
                    self.problems.push(format!("question {id}: a choice must be `- value | text`, not {line:?}"));
                }
                let (text, note) = text.split_once('|').unwrap_or((text, ""));
                let (html, note) = (self.inline_html(text.trim()), self.inline_html(note.trim()));
                choices.push(Choice { value: value.to_owned(), html, note, right });
            } else if let Some(text) = line.strip_prefix("? ") {
                hint = self.inline_html(text);
            } else if let Some(link) = line.strip_prefix("> ") {
                hint = in_new_tab(&self.inline_html(link));
            } else if let Some(text) = line.strip_prefix("= ") {
                after.push(text);
            } else {
                question_lines.push(*line);
            }
        }
        // A question needs no overall explanation if every choice has its own note.
        let is_explained = !after.is_empty() || choices.iter().all(|choice| !choice.note.is_empty());
        if id.is_empty() || question_lines.is_empty() || !is_explained {
            self.problems.push(format!("question {id:?} lacks its name, its text or its explanation (`= text`)"));
        }
        let (html, after) = (self.inline_html(&question_lines.join("\n")), self.inline_html(&after.join("\n")));
        Question { id, html, choices, hint, after }
    }

    /// Parses a quiz. Each question is `? id | question`, followed by its choices, `= explanation` and `> link to its scene`.
    fn parse_quiz(&mut self, body: &[&str]) -> Vec<Question> {
        let mut questions: Vec<Vec<&str>> = Vec::new();
        for line in body.iter().filter(|line| !line.trim().is_empty()) {
            match (line.strip_prefix("? "), questions.last_mut()) {
                (Some(asked), _) => questions.push(columns::<2>(asked).into()),
                (None, Some(question)) => question.push(line),
                (None, None) => self.problems.push(format!("a quiz must begin with `? question`, not {line:?}")),
            }
        }
        questions.iter().map(|lines| self.parse_question(lines[0].to_owned(), &lines[1..])).collect()
    }

    /// Parses a task. The header is `letter | title`. Each body line is either three hints, from vague to specific
    /// (`? key :: hint :: hint :: hint`), or the description of a subgoal (`% name | text`).
    fn parse_task(&mut self, header: &str, body: &[&str]) {
        let [id, title] = columns(header).map(str::to_owned);
        let mut task = TaskText { id, title, ..TaskText::default() };
        for line in body {
            if let Some(header) = line.strip_prefix("? ") {
                let mut parts = header.split(" :: ").map(str::trim);
                let key = parts.next().unwrap_or_default().to_owned();
                let hints: Vec<String> = parts.map(|text| self.inline_html(text)).collect();
                match <[String; 3]>::try_from(hints) {
                    Ok(hints) => drop(task.hints.insert(key, hints)),
                    Err(_) => self.problems.push(format!("task {}: {key:?} must have three hints", task.id)),
                }
            } else if let Some((mark, text)) = line.strip_prefix("% ").and_then(|header| header.split_once('|')) {
                let html = self.inline_html(text.trim());
                task.marks.insert(mark.trim().to_owned(), html);
            } else {
                self.problems.push(format!("task {}: a line must begin with `?` or `%`, not {line:?}", task.id));
            }
        }
        if task.id.is_empty() || task.title.is_empty() {
            self.problems.push(format!("task {:?} must have a header of the form `letter | title`", task.id));
        }
        self.text.tasks.push(task);
    }
}
