using System.Data.Common;
using System.Diagnostics;
using System.Linq.Expressions;
using System.Net;
using System.Reflection;
using System.Runtime.ExceptionServices;
using System.Security.Cryptography;
using System.Text;

namespace RaftKv.Programs;

/// <summary>
/// Prints all that the framework lets a program set for its whole process, and changes it. Reflection finds the static
/// properties and events, so this also covers those of a later .NET.
/// </summary>
internal static class Settings
{
    private const BindingFlags Static = BindingFlags.Static | BindingFlags.Public | BindingFlags.DeclaredOnly;

    /// <summary>These need a terminal or a system call that the simulator refuses.</summary>
    private static readonly string[] _skippedTypes = ["Console", "NetworkChange"];

    public static int PrintAndChange()
    {
        var types = $"{AppContext.GetData("TRUSTED_PLATFORM_ASSEMBLIES")}".Split(':')
            .Select(file => Path.GetFileNameWithoutExtension(file))
            .Where(name => name.StartsWith("System.", StringComparison.Ordinal)).Order(StringComparer.Ordinal)
            .SelectMany(name => Assembly.Load(name).GetExportedTypes())
            .Where(type => !type.ContainsGenericParameters && !_skippedTypes.Contains(type.Name)).ToArray();
        var properties = types.SelectMany(type => type.GetProperties(Static))
            .Where(property => property.SetMethod is { IsPublic: true }).ToArray();
        var events = types.SelectMany(type => type.GetEvents(Static)).ToArray();
        foreach (var property in properties)
            Print($"{property.DeclaringType}.{property.Name}", () => property.GetValue(null));
        foreach (var each in events)
            Print($"{each.DeclaringType}.{each.Name}", () => HandlersOf(each));

        UseMethods();
        foreach (var property in properties)
            _ = Try(() => Change(property));
        foreach (var each in events)
            each.AddEventHandler(null, Empty(each.EventHandlerType!));
        // The next seed would print nothing.
        Console.SetOut(TextWriter.Null);
        return 0;
    }

    private static void UseMethods()
    {
        Print("a switch", () => AppContext.TryGetSwitch("mine", out _));
        AppContext.SetSwitch("mine", true);
        Print("data", () => AppContext.GetData("mine"));
        AppContext.SetData("mine", "set");
        Print("an encoding", () => Encoding.GetEncoding(1252));
        Encoding.RegisterProvider(CodePagesEncodingProvider.Instance);
        Print("listeners", () => Trace.Listeners.Count);
        Trace.Listeners.Add(new TextWriterTraceListener(TextWriter.Null));
        Print("a provider", () => DbProviderFactories.GetProviderInvariantNames().Count());
        DbProviderFactories.RegisterFactory("mine", "Mine.Factory, Mine");
        Print("an algorithm", () => CryptoConfig.MapNameToOID("mine"));
        CryptoConfig.AddOID("1.2.3", "mine");
        Print("a scheme", () => UriParser.IsKnownScheme("mine"));
        _ = Try(() => Do(() => UriParser.Register(new GenericUriParser(GenericUriParserOptions.Default), "mine", 1)));
        Print("a second handler", () => Do(() => ExceptionHandling.SetUnhandledExceptionHandler(_ => false)));
        Print("the console's encoding", () => Console.OutputEncoding);
        Print("the console's input", () => Console.In == TextReader.Null);
        Console.SetIn(TextReader.Null);
    }

    private static bool Change(PropertyInfo property)
    {
        var type = property.PropertyType;
        var other = property.GetValue(null) switch
        {
            bool value => !value,
            int value => value + 1,
            TimeSpan value => value + TimeSpan.FromSeconds(1),
            Enum value => Enum.GetValues(type).Cast<object>().Last(each => !each.Equals(value)),
            _ when type.IsSubclassOf(typeof(Delegate)) => Empty(type),
            _ when type == typeof(IWebProxy) => new WebProxy(),
            _ when type == typeof(DistributedContextPropagator) =>
                DistributedContextPropagator.CreateNoOutputPropagator(),
            var same => same,
        };
        property.SetValue(null, other);
        return true;
    }

    private static int? HandlersOf(EventInfo each)
    {
        var field = each.DeclaringType!.GetField(each.Name, BindingFlags.Static | BindingFlags.NonPublic);
        return (field?.GetValue(null) as Delegate)?.GetInvocationList().Length;
    }

    private static Delegate Empty(Type type)
    {
        var invoke = type.GetMethod("Invoke")!;
        var parameters = invoke.GetParameters().Select(parameter => Expression.Parameter(parameter.ParameterType));
        return Expression.Lambda(type, Expression.Default(invoke.ReturnType), parameters).Compile();
    }

    private static void Print(string name, Func<object?> read) => Console.WriteLine($"{name}: {Try(read)}");

    private static bool Do(Action action)
    {
        action();
        return true;
    }

    private static object? Try(Func<object?> code)
    {
        try
        {
            var value = code();
            return value is Delegate handler ? handler.Method.Name : value;
        }
        catch (Exception refused) when (refused is TargetInvocationException or NotSupportedException
            or ArgumentException or InvalidOperationException)
        {
            return refused.GetType().Name;
        }
    }
}
