//! How a program of the gallery is installed and started in each language. All commands run in the program's folder.

use std::path::Path;
use std::process::Command;

use course::lesson::advice::recipe::RecipeLanguage;

#[derive(Clone, Copy, Debug)]
pub(super) enum Toolchain {
    Python,
    Node,
    Java,
    Go,
}

const COPY_JARS: &str = "org.apache.maven.plugins:maven-dependency-plugin:3.8.1:copy-dependencies";

impl Toolchain {
    pub(super) const ALL: [Toolchain; 4] = [Toolchain::Python, Toolchain::Node, Toolchain::Java, Toolchain::Go];

    pub(super) fn tools(self) -> &'static str {
        match self {
            Toolchain::Python => "Python 3 with pip",
            Toolchain::Node => "Node.js with npm",
            Toolchain::Java => "a JDK 17 or later with Maven",
            Toolchain::Go => "Go",
        }
    }

    pub(super) fn is_installed(self) -> bool {
        let (program, option) = match self {
            Toolchain::Python => ("python3", "--version"),
            Toolchain::Node => ("npm", "--version"),
            Toolchain::Java => ("mvn", "--version"),
            Toolchain::Go => ("go", "version"),
        };
        Command::new(program).arg(option).output().is_ok_and(|output| output.status.success())
    }

    /// The name and the text of a file that the installation needs.
    pub(super) fn manifest(self, packages: &[&str]) -> Option<(&'static str, String)> {
        match self {
            Toolchain::Python | Toolchain::Node => None,
            Toolchain::Java => Some(("pom.xml", pom(packages))),
            Toolchain::Go => Some(("go.mod", "module adapter\n".to_owned())),
        }
    }

    /// The commands that fetch the packages and compile `file`.
    pub(super) fn install_commands<'a>(self, file: &'a str, packages: &[&'a str]) -> Vec<Vec<&'a str>> {
        let command = |words: &'a str, more: &[&'a str]| words.split(' ').chain(more.iter().copied()).collect();
        match self {
            Toolchain::Python => vec![command("python3 -m pip install --quiet --target .", packages)],
            Toolchain::Node => {
                vec![command("npm install --no-audit --no-fund --ignore-scripts --save-exact --prefix .", packages)]
            }
            Toolchain::Java => vec![
                command("mvn --batch-mode --quiet -DoutputDirectory=lib -DincludeScope=runtime", &[COPY_JARS]),
                command("javac -cp lib/*", &[file]),
            ],
            Toolchain::Go => vec![command("go get", packages), command("go build -mod=mod -o adapter", &[file])],
        }
    }

    /// The file in which a whole application lists its libraries, and the command that fetches them and compiles it.
    pub(super) fn project_file_and_command(self) -> (&'static str, &'static str) {
        let language = match self {
            Toolchain::Python => RecipeLanguage::Python,
            Toolchain::Node => RecipeLanguage::Node,
            Toolchain::Java => RecipeLanguage::Java,
            Toolchain::Go => RecipeLanguage::Go,
        };
        language.project_file_and_command()
    }

    /// Runs one command of the installation of `name`.
    pub(super) fn install(self, name: &str, words: &[&str], folder: &Path) -> Result<(), String> {
        let error = match Command::new(words[0]).args(&words[1..]).current_dir(folder).output() {
            Ok(output) if output.status.success() => return Ok(()),
            // Maven reports its errors on standard output.
            Ok(output) => String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned(),
            Err(error) => error.to_string(),
        };
        Err(format!(
            "cannot install {name} (this needs {} and network access). {} failed: {error}",
            self.tools(),
            words[0]
        ))
    }

    /// The command that starts the installed `file`.
    pub(super) fn start_command(self, file: &str) -> Vec<&str> {
        match self {
            Toolchain::Python => vec!["python3", file],
            Toolchain::Node => vec!["node", file],
            // A test starts hundreds of these processes, so they should start quickly and stay small.
            Toolchain::Java => {
                let class = file.trim_end_matches(".java");
                vec!["java", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-XX:-UsePerfData", "-cp", ".:lib/*", class]
            }
            Toolchain::Go => vec!["./adapter"],
        }
    }
}

/// A Maven project that depends on `packages`, each written as group:artifact:version.
fn pom(packages: &[&str]) -> String {
    let elements = |package: &str| -> String {
        let parts = ["groupId", "artifactId", "version"].into_iter().zip(package.split(':'));
        parts.map(|(name, value)| format!("<{name}>{value}</{name}>")).collect()
    };
    let dependencies: String =
        packages.iter().map(|package| format!("<dependency>{}</dependency>\n", elements(package))).collect();
    format!(
        "<project><modelVersion>4.0.0</modelVersion>{}<dependencies>\n{dependencies}</dependencies></project>\n",
        elements("aegis:adapter:1")
    )
}
