using MessagePack;
using Newtonsoft.Json;
using YamlDotNet.Serialization;

namespace RaftKv.Packages;

/// <summary>Each serializer writes an object, and reads it back.</summary>
internal static class Serializers
{
    private static readonly Order _order = new() { Item = MockApi.Word };

    public static string WithMessagePack() =>
        MessagePackSerializer.Deserialize<Order>(MessagePackSerializer.Serialize(_order)).Item;

    public static string WithNewtonsoft()
    {
        var typed = JsonConvert.DeserializeObject<Order>(JsonConvert.SerializeObject(_order));
        dynamic untyped = JsonConvert.DeserializeObject(JsonConvert.SerializeObject(typed))!;
        return (string)untyped.Item;
    }

    public static string WithProtobuf() => ProtoBuf.Serializer.DeepClone(_order).Item;

    public static string WithYaml() => new Deserializer().Deserialize<Order>(new Serializer().Serialize(_order)).Item;
}
