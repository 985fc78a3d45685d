-- Each save names the revision that it has changed, so the server notices a save that has missed another.
alter table homework_drafts
    add column revision bigint not null default 1,
    -- When the learner last edited each script of `your-lock` there, by the script's name.
    add column scripts_edited_at jsonb not null default '{}';

update homework_drafts
set scripts_edited_at = jsonb_build_object('acquire', saved_at, 'release', saved_at, 'renew', saved_at)
where exercise = 'your-lock';

-- Texts that are no longer the draft, although the learner has not edited them away.
create table replaced_drafts (
    id       bigint generated always as identity primary key,
    learner  text not null references learners on delete cascade,
    exercise text not null,
    text     text not null,
    kept_at  timestamptz not null default now()
);

create index replaced_drafts_by_learner on replaced_drafts (learner, exercise);
