// Package registry tests how the schema registry keeps its topic: across failovers, takeovers, mirrors and operators' mistakes.
package registry
