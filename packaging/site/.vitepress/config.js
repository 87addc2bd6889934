// The site shows the pages in docs/. They stay plain Markdown, with links that work on GitHub.
import fs from "node:fs";
import path from "node:path";
import { fileURLToPath } from "node:url";
import { slug } from "github-slugger";
import { defineConfig } from "vitepress";

const repository = "https://github.com/remora-ha/remora";
const base = process.env.SITE_BASE ?? "/";
const site = fileURLToPath(new URL("..", import.meta.url));
const root = path.join(site, "../..");

// The index of the pages is also the menu.
function sidebar() {
  const parts = fs.readFileSync(`${root}/docs/README.md`, "utf8").split(/^## /m).slice(1);
  return parts.map((part) => ({
    text: part.split("\n")[0],
    collapsed: part.includes("internals/"),
    items: [...part.matchAll(/^- \[(.*)\]\((.*)\.md\)/gm)].map(([, text, page]) => ({ text, link: `/${page}` })),
  }));
}

// Links that leave docs/ lead to the repository, or to the viewer of the API.
function redirectLinks(state) {
  const links = state.tokens.flatMap((t) => t.children ?? []).filter((t) => t.type === "link_open");
  for (const link of links.filter((l) => l.attrGet("href").startsWith("../"))) {
    const file = path.posix.join("docs", path.posix.dirname(state.env.relativePath), link.attrGet("href"));
    if (file === "api/openapi.json") {
      link.attrSet("href", `${base}api/index.html`);
      link.attrSet("target", "_self");
    } else if (!file.startsWith("docs/")) {
      link.attrSet("href", `${repository}/blob/main/${file}`);
    }
  }
}

// copyAPI returns a directory of static files: Swagger UI with the OpenAPI document.
function copyAPI() {
  const directory = `${site}/.vitepress/cache/public`;
  const swagger = `${site}/node_modules/swagger-ui-dist`;
  for (const file of [`${swagger}/swagger-ui.css`, `${swagger}/swagger-ui-bundle.js`, `${root}/api/openapi.json`]) {
    fs.cpSync(file, `${directory}/api/${path.basename(file)}`);
  }
  fs.cpSync(`${site}/api.html`, `${directory}/api/index.html`);
  return directory;
}

export default defineConfig({
  title: "Remora",
  description: "High availability for MySQL and MariaDB behind ProxySQL",
  base,
  head: [["link", { rel: "icon", href: "data:," }]],
  srcDir: "../../docs",
  rewrites: { "README.md": "index.md" },
  markdown: {
    anchor: { slugify: (heading) => slug(heading) },
    attrs: { disable: true },
    languageAlias: { sqlite: "sql" },
    config(md) {
      md.core.ruler.push("redirect_links", redirectLinks);
      // Without v-pre, Vue would evaluate the braces of Go templates.
      md.renderer.rules.code_inline = (tokens, i) => `<code v-pre>${md.utils.escapeHtml(tokens[i].content)}</code>`;
    },
  },
  vite: {
    publicDir: copyAPI(),
    // The pages are outside of this directory, so they would not find its modules.
    resolve: { alias: [{ find: /^vue(\/server-renderer)?$/, replacement: `${site}/node_modules/vue$1` }] },
  },
  themeConfig: {
    sidebar: sidebar(),
    nav: [
      { text: "Tutorial", link: "/start/tutorial" },
      { text: "On call", link: "/on-call/symptoms" },
      { text: "API", link: "/api/index.html", target: "_self" },
    ],
    socialLinks: [{ icon: "github", link: repository }],
    search: {
      provider: "local",
      options: {
        detailedView: true,
        miniSearch: {
          searchOptions: {
            fuzzy: false, // otherwise "brain" finds "drain"
            // Guides come before the reference, and the reference before the pages for contributors.
            boostDocument: (id) => (id.includes("/internals/") ? 0.2 : id.includes("/reference/") ? 0.5 : 1),
          },
        },
      },
    },
  },
});
