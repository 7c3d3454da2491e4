package config

// KeyFastDetection turns early verdicts on failures on or off.
const KeyFastDetection = "weir.fast.failure.detection.enable"

// FastDetection reports whether a failure may be detected before the timeout in key expires. It may unless
// weir.fast.failure.detection.enable is false or the file sets that timeout.
func (s *Static) FastDetection(key string) bool {
	_, set := s.Raw(key)
	return !set && s.Bool(KeyFastDetection)
}
