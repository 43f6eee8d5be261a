// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package remoting

// Language is the programming language of a sender (RocketMQ: LanguageCode). Binary headers contain its ordinal, JSON headers
// its name.
type Language uint8

// The languages that RocketMQ defines. LanguageUnknown is used for all others; RocketMQ decodes them as null.
const (
	LanguageJava    Language = 0
	LanguageCPP     Language = 1
	LanguageDotnet  Language = 2
	LanguagePython  Language = 3
	LanguageDelphi  Language = 4
	LanguageErlang  Language = 5
	LanguageRuby    Language = 6
	LanguageOther   Language = 7
	LanguageHTTP    Language = 8
	LanguageGo      Language = 9
	LanguagePHP     Language = 10
	LanguageOMS     Language = 11
	LanguageRust    Language = 12
	LanguageNodeJS  Language = 13
	LanguageUnknown Language = 0xFF
)

var languageNames = [...]string{
	LanguageJava:   "JAVA",
	LanguageCPP:    "CPP",
	LanguageDotnet: "DOTNET",
	LanguagePython: "PYTHON",
	LanguageDelphi: "DELPHI",
	LanguageErlang: "ERLANG",
	LanguageRuby:   "RUBY",
	LanguageOther:  "OTHER",
	LanguageHTTP:   "HTTP",
	LanguageGo:     "GO",
	LanguagePHP:    "PHP",
	LanguageOMS:    "OMS",
	LanguageRust:   "RUST",
	LanguageNodeJS: "NODE_JS",
}

// String returns RocketMQ's name of the language, such as JAVA, CPP or GO, or "UNKNOWN".
func (l Language) String() string {
	if int(l) < len(languageNames) {
		return languageNames[l]
	}
	return "UNKNOWN"
}

// LanguageOf returns the language with the given name, or LanguageUnknown.
func LanguageOf(name string) Language { return languageOf([]byte(name)) }

func languageOf(name []byte) Language {
	for i := range languageNames {
		if string(name) == languageNames[i] {
			return Language(i)
		}
	}
	return LanguageUnknown
}

// languageAt returns the language with the given ordinal, or LanguageUnknown.
func languageAt(n int64) Language {
	if n >= 0 && n < int64(len(languageNames)) {
		return Language(n)
	}
	return LanguageUnknown
}
