// Prints the exported names of all packages below the working directory, in the format of names.js.
package main

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"io/fs"
	"log"
	"path/filepath"
	"strings"
)

func list(owner, suffix string, names ...*ast.Ident) {
	for _, name := range names {
		if name.IsExported() {
			fmt.Printf("%s: %s%s\n", owner, name, suffix)
		}
	}
}

func listType(pkg string, spec *ast.TypeSpec) {
	if !spec.Name.IsExported() {
		return
	}
	list(pkg, "", spec.Name)
	owner := pkg + "." + spec.Name.Name
	switch kind := spec.Type.(type) {
	case *ast.StructType:
		for _, field := range kind.Fields.List {
			list(owner, "", field.Names...)
		}
	case *ast.InterfaceType:
		for _, method := range kind.Methods.List {
			list(owner, "!", method.Names...)
		}
	}
}

func listFunction(pkg string, function *ast.FuncDecl) {
	if function.Recv == nil {
		list(pkg, "", function.Name)
		return
	}
	receiver, _, _ := strings.Cut(types.ExprString(function.Recv.List[0].Type), "[")
	if name := strings.TrimPrefix(receiver, "*"); ast.IsExported(name) {
		list(pkg+"."+name, "", function.Name)
	}
}

func listFile(path string, entry fs.DirEntry, err error) error {
	if err != nil {
		return err
	}
	if entry.Name() == "internal" || entry.Name() == "testdata" {
		return fs.SkipDir
	}
	if !strings.HasSuffix(path, ".go") || strings.HasSuffix(path, "_test.go") {
		return nil
	}
	file, err := parser.ParseFile(token.NewFileSet(), path, nil, parser.SkipObjectResolution)
	if err != nil || file.Name.Name == "main" {
		return err
	}
	ast.Inspect(file, func(node ast.Node) bool {
		switch node := node.(type) {
		case *ast.FuncDecl:
			listFunction(file.Name.Name, node)
		case *ast.TypeSpec:
			listType(file.Name.Name, node)
		case *ast.ValueSpec:
			list(file.Name.Name, "", node.Names...)
		default:
			return true
		}
		return false
	})
	return nil
}

func main() {
	if err := filepath.WalkDir(".", listFile); err != nil {
		log.Fatal(err)
	}
}
