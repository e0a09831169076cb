// Command go_names prints the exported names of the Go module in a folder, with their types, for test_bindings.py.
//
// It only parses the files, so it needs neither the module's dependencies nor its version of Go. A structure has one
// line for each field, because it may gain fields. An interface has a single line, because a new method would break
// its implementations.
package main

import (
	"fmt"
	"go/ast"
	"go/doc"
	"go/parser"
	"go/printer"
	"go/token"
	"io/fs"
	"log"
	"os"
	"path"
	"path/filepath"
	"reflect"
	"strings"
)

// unnamed removes the names of parameters or results, on which no caller depends.
func unnamed(list *ast.FieldList) *ast.FieldList {
	if list == nil {
		return nil
	}
	result := &ast.FieldList{}
	for _, field := range list.List {
		for i := 0; i == 0 || i < len(field.Names); i++ {
			result.List = append(result.List, &ast.Field{Type: field.Type})
		}
	}
	return result
}

// text returns an expression on one line. A pointer to an unexported type, which may be renamed, becomes "*_".
func text(expression ast.Expr) string {
	if expression == nil {
		return ""
	}
	ast.Inspect(expression, func(node ast.Node) bool {
		if function, ok := node.(*ast.FuncType); ok {
			function.Params, function.Results = unnamed(function.Params), unnamed(function.Results)
		}
		if pointer, ok := node.(*ast.StarExpr); ok {
			if name, ok := pointer.X.(*ast.Ident); ok && !name.IsExported() && !doc.IsPredeclared(name.Name) {
				name.Name = "_"
			}
		}
		return true
	})
	var out strings.Builder
	if err := printer.Fprint(&out, token.NewFileSet(), expression); err != nil {
		log.Fatal(err)
	}
	return strings.Join(strings.Fields(out.String()), " ")
}

// A lister prints the declarations of the package with this name.
type lister string

func (l lister) line(words ...string) {
	fmt.Printf("%s: %s\n", l, strings.Join(strings.Fields(strings.Join(words, " ")), " "))
}

func (l lister) function(function *ast.FuncDecl) {
	if !function.Name.IsExported() {
		return
	}
	signature := function.Name.Name + strings.TrimPrefix(text(function.Type), "func")
	if function.Recv == nil {
		l.line("func", signature)
	} else if receiver := text(function.Recv.List[0].Type); ast.IsExported(strings.TrimPrefix(receiver, "*")) {
		l.line("func", "("+receiver+")", signature)
	}
}

func (l lister) field(owner string, field *ast.Field) {
	if field.Names == nil {
		l.line("type", owner, "embeds", text(field.Type))
	}
	var tag reflect.StructTag
	if field.Tag != nil {
		tag = reflect.StructTag(strings.Trim(field.Tag.Value, "`"))
	}
	for _, name := range field.Names {
		if !name.IsExported() {
			continue
		}
		l.line("field", owner+"."+name.Name, text(field.Type))
		if tag.Get("json") != "" && tag.Get("protobuf") == "" { // schemas.txt has the keys of messages
			l.line("field", owner+"."+name.Name, "json:"+tag.Get("json"))
		}
	}
}

func (l lister) namedType(spec *ast.TypeSpec) {
	if !spec.Name.IsExported() {
		return
	}
	name := spec.Name.Name
	if spec.TypeParams != nil {
		for _, parameter := range unnamed(spec.TypeParams).List {
			name += "[" + text(parameter.Type) + "]"
		}
	}
	if spec.Assign.IsValid() {
		l.line("type", name, "=", text(spec.Type))
	} else if structure, ok := spec.Type.(*ast.StructType); ok {
		l.line("type", name, "struct")
		for _, field := range structure.Fields.List {
			l.field(name, field)
		}
	} else {
		l.line("type", name, text(spec.Type))
	}
}

// variableType returns the type of a variable, or else the expression that determines it.
func variableType(spec *ast.ValueSpec, index int) string {
	if spec.Type != nil {
		return text(spec.Type)
	}
	switch value := spec.Values[index%len(spec.Values)].(type) {
	case *ast.CompositeLit:
		return text(value.Type)
	case *ast.CallExpr:
		return "= " + text(value.Fun) + "(...)"
	default:
		return "= " + text(value)
	}
}

func (l lister) values(group *ast.GenDecl) {
	var stated *ast.ValueSpec // a constant without a value repeats the previous expression
	for position, each := range group.Specs {
		spec := each.(*ast.ValueSpec)
		if spec.Values != nil {
			stated = spec
		}
		for i, name := range spec.Names {
			if name.IsExported() && group.Tok == token.VAR {
				l.line("var", name.Name, variableType(spec, i))
			} else if name.IsExported() {
				value := strings.ReplaceAll(text(stated.Values[i]), "iota", fmt.Sprint(position))
				l.line("const", name.Name, text(stated.Type), "=", value)
			}
		}
	}
}

func (l lister) declaration(node ast.Node) bool {
	switch node := node.(type) {
	case *ast.FuncDecl:
		l.function(node)
	case *ast.TypeSpec:
		l.namedType(node)
	case *ast.GenDecl:
		if node.Tok == token.CONST || node.Tok == token.VAR {
			l.values(node)
		}
		return node.Tok == token.TYPE
	}
	return false
}

func visit(name string, entry fs.DirEntry, err error) error {
	switch {
	case err != nil:
		return err
	case entry.IsDir() && (entry.Name() == "internal" || entry.Name() == "testdata"):
		return fs.SkipDir
	case path.Ext(name) != ".go" || strings.HasSuffix(name, "_test.go"):
		return nil
	}
	file, err := parser.ParseFile(token.NewFileSet(), filepath.Join(os.Args[1], name), nil, 0)
	if err != nil || file.Name.Name == "main" {
		return err
	}
	l := lister(file.Name.Name)
	l.line("folder", path.Dir(name))
	for _, declaration := range file.Decls {
		ast.Inspect(declaration, l.declaration)
	}
	return nil
}

func main() {
	if len(os.Args) != 2 {
		log.Fatal("usage: go_names MODULE_DIR")
	}
	if err := fs.WalkDir(os.DirFS(os.Args[1]), ".", visit); err != nil {
		log.Fatal(err)
	}
}
