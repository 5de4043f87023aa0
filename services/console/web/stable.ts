/** What seldom changes: it is built into a file of its own, which browsers and git keep. */
import "react";
import "react/jsx-runtime";
import "react-dom/client";
