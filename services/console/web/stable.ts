/**
 * Libraries that rarely change. They get a separate chunk, which stays cached in browsers and
 * unchanged in git.
 */
import "react";
import "react/jsx-runtime";
import "react-dom/client";
