/** The script of the manual's pages. The pages are readable without it. */
import { startSearch } from "./search-box.js";

const box = document.querySelector<HTMLElement>(".search");
if (box !== null) startSearch(box);

// The current page may be far down in a long chapter.
const current = document.querySelector<HTMLElement>(".chapters [aria-current]");
current?.closest("nav")?.scrollTo(0, current.offsetTop - innerHeight / 2);

const menu = document.querySelector(".menu");
const showMenu = (isShown: boolean): void => {
  document.body.classList.toggle("with-menu", isShown);
  menu?.setAttribute("aria-expanded", String(isShown));
};
menu?.addEventListener("click", () => showMenu(!document.body.classList.contains("with-menu")));
box?.addEventListener("focusin", () => showMenu(false));
