package controller

import "slices"

// list copies broker ids. The copy is never nil, which records and responses would encode as null.
func list(ids []int32) []int32 { return append([]int32{}, ids...) }

// without returns a copy of ids that lacks those in drop.
func without(ids []int32, drop ...int32) []int32 {
	return slices.DeleteFunc(list(ids), func(id int32) bool { return slices.Contains(drop, id) })
}

// union returns the distinct ids of the lists, ascending.
func union(lists ...[]int32) []int32 {
	all := slices.Concat(lists...)
	slices.Sort(all)
	return slices.Compact(all)
}

func containsAll(whole, part []int32) bool {
	return !slices.ContainsFunc(part, func(id int32) bool { return !slices.Contains(whole, id) })
}
