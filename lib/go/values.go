package tally

import (
	"encoding/binary"
	"encoding/json"
	"io"
	"maps"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
)

// This file reads the numbers of an adapter, as lib/artifact/adapter_values.c does. The
// WebAssembly module only hashes them.

// A number of a floatType is NaN or infinite if its bits in mask equal wild.
type floatType struct {
	size       int
	mask, wild uint64
}

var floatTypes = map[string]floatType{
	"F64":         {8, 0x7ff << 52, 0x7ff << 52},
	"F32":         {4, 0xff << 23, 0xff << 23},
	"C64":         {4, 0xff << 23, 0xff << 23},
	"F16":         {2, 0x7c00, 0x7c00},
	"BF16":        {2, 0x7f80, 0x7f80},
	"F8_E5M2":     {1, 0x7c, 0x7c},
	"F8_E4M3":     {1, 0x7f, 0x7f},
	"F8_E4M3FNUZ": {1, 0xff, 0x80},
	"F8_E5M2FNUZ": {1, 0xff, 0x80},
	"F8_E8M0":     {1, 0xff, 0xff},
}

var (
	adapterFileName = regexp.MustCompile(`^(adapter_model|adapters\.|pytorch_adapter\.|pytorch_lora_weights)`)
	checkpointName  = regexp.MustCompile(`^\d+_adapters\.|optimizer`)
	aMatrixName     = regexp.MustCompile(`\.lora_(A\.|a|down\.)`)
	bMatrixName     = regexp.MustCompile(`\.lora_(B\.|b|up\.)`)
)

// foundValues is what some numbers have been found to hold.
type foundValues struct{ notFinite, notZero, negative bool }

func (f *foundValues) scan(t floatType, data *io.SectionReader) error {
	sign := uint64(1) << (8*t.size - 1)
	partSize := min(max(data.Size(), 8), 256<<10)
	part := make([]byte, partSize+8) // a whole word can be read at each number
	for {
		size, err := io.ReadFull(data, part[:partSize])
		for at := 0; at < size; at += t.size {
			word := binary.LittleEndian.Uint64(part[at:])
			f.notFinite = f.notFinite || word&t.mask == t.wild
			f.notZero = f.notZero || word&(sign-1) != 0
			f.negative = f.negative || word&sign != 0
		}
		if err == io.EOF || err == io.ErrUnexpectedEOF {
			return nil
		}
		if err != nil {
			return err
		}
	}
}

// An adapterScan collects the results of an adapter's files.
type adapterScan struct {
	bMatrices foundValues
	bPath     string // a file with a B matrix of LoRA
	hasOthers bool   // a tensor is neither an A nor a B matrix
}

// file scans one safetensors file, whose header the module has validated.
func (s *adapterScan) file(location, name string) error {
	file, err := os.Open(location)
	if err != nil {
		return pathError(name, err)
	}
	defer file.Close()
	var headerSize int64
	if err := binary.Read(file, binary.LittleEndian, &headerSize); err != nil {
		return pathError(name, err)
	}
	var header map[string]json.RawMessage
	if err := json.NewDecoder(io.LimitReader(file, headerSize)).Decode(&header); err != nil {
		return pathError(name, err)
	}
	delete(header, "__metadata__")
	tensors := slices.Sorted(maps.Keys(header))
	if !adapterFileName.MatchString(path.Base(name)) && !slices.ContainsFunc(tensors, bMatrixName.MatchString) {
		return nil
	}
	for _, tensor := range tensors {
		var entry struct {
			Dtype   string
			Offsets [2]int64 `json:"data_offsets"`
		}
		if err := json.Unmarshal(header[tensor], &entry); err != nil {
			return pathError(name, err)
		}
		found := new(foundValues)
		if bMatrixName.MatchString(tensor) {
			found, s.bPath = &s.bMatrices, name
		} else if !aMatrixName.MatchString(tensor) {
			s.hasOthers = true
		}
		t, isFloat := floatTypes[entry.Dtype]
		if !isFloat || strings.Contains(tensor, "mask") {
			found.notZero = true
			continue
		}
		data := io.NewSectionReader(file, 8+headerSize+entry.Offsets[0], entry.Offsets[1]-entry.Offsets[0])
		if err := found.scan(t, data); err != nil {
			return pathError(name, err)
		}
		if found.notFinite {
			return errorf(ErrMalformed, "%s: the tensor '%.100s' has values that are not finite (NaN or infinity); "+
				"use an earlier checkpoint, or train again", name, tensor)
		}
	}
	return nil
}

// checkValues scans the safetensors files beside adapterFile, which is a path in the folder dir.
func (d *draft) checkValues(dir, adapterFile string) error {
	var files []struct{ Path string }
	if err := json.Unmarshal(d.files, &files); err != nil || adapterFile == "" {
		return err
	}
	info, err := os.Stat(dir)
	if err != nil {
		return pathError("the folder", err)
	}
	var scan adapterScan
	for _, file := range files {
		if path.Dir(file.Path) != path.Dir(adapterFile) || path.Ext(file.Path) != ".safetensors" ||
			checkpointName.MatchString(path.Base(file.Path)) {
			continue
		}
		location := dir
		if info.IsDir() {
			location += "/" + file.Path
		}
		if err := scan.file(location, file.Path); err != nil {
			return err
		}
	}
	if scan.bPath == "" || scan.bMatrices.notZero {
		return nil
	}
	if scan.bMatrices.negative {
		return errorf(ErrMalformed, "%s: every B matrix was rounded or scaled to zero, so the matrices change nothing; "+
			"save the adapter again, with a more precise type", scan.bPath)
	}
	const advice = "; approvers will be told so; if you expected a trained adapter, check the step that wrote the files"
	if scan.hasOthers {
		d.notef("the B matrices in %s are zero, so only its other tensors can change the base%s", scan.bPath, advice)
	} else {
		d.notef("warning: the adapter in %s changes nothing, because its matrices are neutral, as before any training%s",
			scan.bPath, advice)
	}
	return nil
}
