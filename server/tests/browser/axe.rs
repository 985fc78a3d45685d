//! Accessibility checks with axe-core. `scripts/test --full` installs axe-core and sets `AEGIS_AXE` to its path. The page's
//! content security policy does not block axe-core, because WebDriver runs it.

use serde_json::Value;

use crate::chrome::Chrome;

/// A script that runs axe-core and returns its serious and critical violations. Meanwhile animations jump to their
/// end, because axe would measure the contrast of a message that is still fading in.
const FINDINGS: &str = "const answer = arguments[arguments.length - 1], only = arguments[0];
    const still = new CSSStyleSheet();
    still.replaceSync('* { animation-duration: 0s !important; animation-delay: 0s !important; transition: none !important }');
    document.adoptedStyleSheets = [still];
    const done = found => { document.adoptedStyleSheets = []; answer(found) };
    axe.run(document, { resultTypes: ['violations'], ...(only && { runOnly: [only] }) }).then(({ violations }) => done(violations
      .filter(({ impact }) => impact === 'serious' || impact === 'critical')
      .map(({ id, help, nodes }) => `${id}: ${help}\\n` + nodes.slice(0, 5)
        .map(({ target, failureSummary }) => `    ${target.join(' ')}: ${failureSummary}`).join('\\n'))),
      error => done([String(error)]));";

impl Chrome {
    /// Returns the page's serious and critical accessibility violations. `only` restricts the check to one axe rule.
    pub async fn accessibility_problems(&self, only: Option<&str>) -> Vec<String> {
        let is_loaded = "return typeof window.axe === 'object'";
        if self.script(is_loaded).await != Value::Bool(true) {
            let path = std::env::var_os("AEGIS_AXE").expect("AEGIS_AXE says where axe.min.js is; scripts/test sets it");
            let source = std::fs::read_to_string(path).expect("axe.min.js");
            self.client.execute(&source, Vec::new()).await.expect("axe-core");
        }
        let found = self.client.execute_async(FINDINGS, vec![only.into()]).await.expect("axe-core should answer");
        serde_json::from_value(found).expect("axe-core should return a list of findings")
    }
}
