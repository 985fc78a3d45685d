//! Integration tests against the locally installed stores. They form one binary to save link time, so add each new file
//! to the list below. The browser tests are a separate binary, because they need the built frontend.

mod common;

mod application;
mod arena;
mod bank;
mod claims_and_store;
mod compatibility;
mod contributing;
mod control;
mod coordinators;
mod data_folder;
mod doctor;
mod footprint;
mod homework;
mod homework_choose;
mod homework_files;
mod homework_hostile;
mod homework_kept;
mod homework_moves;
mod homework_shapes;
mod homework_twenty;
mod http;
mod install;
mod lab_errors;
mod link;
mod matrix;
mod model_and_redis;
mod model_and_store;
mod own;
mod portable;
mod replica;
mod run;
mod scenario_manual;
mod scenarios;
mod schedules;
mod scripts;
mod shared_connections;
mod shared_stores;
mod stored;
mod tls;
mod user_input;
mod warden;
