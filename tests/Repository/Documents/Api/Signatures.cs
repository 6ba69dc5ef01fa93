using System.Globalization;
using System.Reflection;
using System.Runtime.CompilerServices;

namespace RaftKv.RepositoryTests.Documents.Api;

/// <summary>Writes the declarations of types and members as C#.</summary>
internal static class Signatures
{
    private static readonly Dictionary<Type, string> _keywords = new()
    {
        [typeof(void)] = "void",
        [typeof(object)] = "object",
        [typeof(string)] = "string",
        [typeof(bool)] = "bool",
        [typeof(char)] = "char",
        [typeof(byte)] = "byte",
        [typeof(short)] = "short",
        [typeof(ushort)] = "ushort",
        [typeof(int)] = "int",
        [typeof(uint)] = "uint",
        [typeof(long)] = "long",
        [typeof(ulong)] = "ulong",
        [typeof(float)] = "float",
        [typeof(double)] = "double",
    };

    private static readonly Dictionary<string, string> _operators = new()
    {
        ["op_Equality"] = "==",
        ["op_Inequality"] = "!=",
        ["op_LessThan"] = "<",
        ["op_LessThanOrEqual"] = "<=",
        ["op_GreaterThan"] = ">",
        ["op_GreaterThanOrEqual"] = ">=",
        ["op_Addition"] = "+",
        ["op_Subtraction"] = "-",
    };

    public static string Of(MemberInfo member) => member switch
    {
        Type type => OfType(type),
        ConstructorInfo constructor =>
            $"{Modifiers(constructor)}{PlainName(member.DeclaringType!)}({Parameters(constructor)})",
        MethodInfo method => OfMethod(method),
        PropertyInfo property => OfProperty(property),
        FieldInfo field => OfField(field),
        EventInfo raised => $"event {Name(raised.EventHandlerType!)} {raised.Name}",
        _ => throw new NotSupportedException($"{member.Name} is a {member.MemberType}."),
    };

    /// <summary>The name of a type, with <c>?</c> wherever <paramref name="nulls"/> allows a null.</summary>
    public static string Name(Type type, NullabilityInfo? nulls = null)
    {
        if (type.IsByRef)
            return Name(type.GetElementType()!, nulls);
        if (Nullable.GetUnderlyingType(type) is { } underlying)
            return $"{Name(underlying, nulls)}?";

        // Reflection calls every type parameter without a constraint nullable.
        var isNullable = !type.IsValueType && !type.IsGenericParameter && nulls?.ReadState == NullabilityState.Nullable;
        var mark = isNullable ? "?" : "";
        if (type.IsArray)
            return $"{Name(type.GetElementType()!, nulls?.ElementType)}[]{mark}";
        if (_keywords.TryGetValue(type, out var keyword))
            return keyword + mark;

        var arguments = type.GetGenericArguments()
            .Select((argument, index) => Name(argument, nulls?.GenericTypeArguments.ElementAtOrDefault(index)));
        if (type.IsValueType && type.IsAssignableTo(typeof(ITuple)))
            return $"({string.Join(", ", arguments)})";
        var outer = type.IsNested && !type.IsGenericParameter ? $"{PlainName(type.DeclaringType!)}." : "";
        return $"{outer}{PlainName(type)}{Angled(arguments)}{mark}";
    }

    private static string OfType(Type type)
    {
        if (type.IsSubclassOf(typeof(Delegate)))
        {
            var invoke = type.GetMethod("Invoke")!;
            return $"delegate {TypeOf(invoke.ReturnParameter)} {Name(type)}({Parameters(invoke)})";
        }

        if (type.IsEnum)
            return $"enum {Name(type)}";
        var bases = type.GetInterfaces()
            .Where(each => each.IsVisible && each.Name != typeof(IEquatable<>).Name)
            .Select(each => Name(each))
            .Order(StringComparer.Ordinal)
            .ToList();
        if (type.IsClass && type.BaseType != typeof(object))
            bases.Insert(0, Name(type.BaseType!));
        return $"{Kind(type)} {Name(type)}{(bases.Count == 0 ? "" : $" : {string.Join(", ", bases)}")}";
    }

    private static string Kind(Type type)
    {
        var isRecord = type.GetMember("PrintMembers", BindingFlags.Instance | BindingFlags.NonPublic).Length > 0;
        var kind = isRecord ? "record" : "class";
        return type switch
        {
            { IsInterface: true } => "interface",
            { IsValueType: true } => isRecord ? "record struct" : "struct",
            { IsAbstract: true, IsSealed: true } => "static class",
            { IsAbstract: true } => $"abstract {kind}",
            { IsSealed: true } => $"sealed {kind}",
            _ => kind,
        };
    }

    private static string OfMethod(MethodInfo method)
    {
        var result = TypeOf(method.ReturnParameter);
        var name = method.Name switch
        {
            "op_Implicit" => $"implicit operator {result}",
            "op_Explicit" => $"explicit operator {result}",
            _ when _operators.TryGetValue(method.Name, out var sign) => $"{result} operator {sign}",
            _ => $"{result} {method.Name}{Angled(method.GetGenericArguments().Select(each => each.Name))}",
        };
        var receiver = method.IsDefined(typeof(ExtensionAttribute)) ? "this " : "";
        return $"{Modifiers(method)}{name}({receiver}{Parameters(method)})";
    }

    private static string OfProperty(PropertyInfo property)
    {
        var accessors = property.GetMethod is null ? "" : "get; ";
        if (property.SetMethod is { IsPublic: true } setter)
        {
            var isInit = setter.ReturnParameter.GetRequiredCustomModifiers().Contains(typeof(IsExternalInit));
            accessors += isInit ? "init; " : "set; ";
        }

        var indexes = property.GetIndexParameters();
        var name = indexes.Length == 0 ? property.Name : $"this[{string.Join(", ", indexes.Select(Parameter))}]";
        var required = property.IsDefined(typeof(RequiredMemberAttribute)) ? "required " : "";
        var type = Name(property.PropertyType, new NullabilityInfoContext().Create(property));
        return $"{Modifiers(property.GetMethod ?? property.SetMethod!)}{required}{type} {name} {{ {accessors}}}";
    }

    private static string OfField(FieldInfo field)
    {
        if (field.DeclaringType!.IsEnum)
            return field.Name;
        var declared = $"{Name(field.FieldType, new NullabilityInfoContext().Create(field))} {field.Name}";
        return field.IsLiteral
            ? $"const {declared} = {Literal(field.GetRawConstantValue(), field.FieldType)}"
            : $"{(field.IsStatic ? "static " : "")}{(field.IsInitOnly ? "readonly " : "")}{declared}";
    }

    private static string Modifiers(MethodBase method) => (method.IsPublic ? "" : "protected ") + method switch
    {
        { IsStatic: true } => "static ",
        { IsAbstract: true } => method.DeclaringType!.IsInterface ? "" : "abstract ",
        { IsVirtual: true, IsFinal: false, DeclaringType.IsSealed: false } => "virtual ",
        _ => "",
    };

    private static string Parameters(MethodBase method) => string.Join(", ", method.GetParameters().Select(Parameter));

    private static string Parameter(ParameterInfo parameter)
    {
        var modifier = parameter switch
        {
            { IsOut: true } => "out ",
            { ParameterType.IsByRef: true } => parameter.IsIn ? "in " : "ref ",
            _ when parameter.IsDefined(typeof(ParamArrayAttribute)) => "params ",
            _ when parameter.IsDefined(typeof(ParamCollectionAttribute)) => "params ",
            _ => "",
        };
        var value = parameter.HasDefaultValue ? $" = {Literal(parameter.DefaultValue, parameter.ParameterType)}" : "";
        return $"{modifier}{TypeOf(parameter)} {parameter.Name}{value}";
    }

    private static string TypeOf(ParameterInfo parameter) =>
        Name(parameter.ParameterType, new NullabilityInfoContext().Create(parameter));

    private static string Literal(object? value, Type type) => value switch
    {
        null => type.IsValueType && Nullable.GetUnderlyingType(type) is null ? "default" : "null",
        string text => $"\"{text.Replace("\0", @"\0", StringComparison.Ordinal)}\"",
        bool isTrue => isTrue ? "true" : "false",
        Enum => $"{type.Name}.{value}",
        _ => Convert.ToString(value, CultureInfo.InvariantCulture)!,
    };

    private static string PlainName(Type type) => type.Name.Split('`')[0];

    private static string Angled(IEnumerable<string> names)
    {
        var list = string.Join(", ", names);
        return list.Length == 0 ? "" : $"<{list}>";
    }
}
