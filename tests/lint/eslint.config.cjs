// The linter's rules for the console.
module.exports = [require('@eslint/js').configs.recommended, {
  rules: {
    'eqeqeq': 'error',
    'indent': ['error', 2, {ignoredNodes: ['ConditionalExpression']}],
    'max-len': ['error', 120],
    'no-console': 'error',
    'no-restricted-syntax': ['error', {
      selector: 'TemplateElement[value.raw=/\\n/]',
      message: 'Embedding drops indentation, also within a string.',
    }],
    // The type checker knows the names that a browser defines.
    'no-undef': 'off',
    'no-var': 'error',
    'prefer-const': 'error',
    'semi': 'error',
  },
}];
